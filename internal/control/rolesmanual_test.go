package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestReporter_FilesReportsButCannotRestrict(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tokens := w.listRegimes("eu-nis2")
		reporter := w.member("compliance", "reporter")
		w.open(breachIncident)
		w.good(reporter, "POST", "/signals", `{"type":"report.customer","source":"helpdesk","title":"A response reveals a secret"}`, nil)
		w.good(reporter, "POST", "/filings/f-2/fields", `{"name":"cross_border","text":"None"}`, nil)
		w.approve(tokens["ap1"], w.asked(reporter, "/filings/f-2/finalize", "").ID)
		w.restart()
		w.good(reporter, "GET", "/filings/f-2/document", "", nil)
		w.good(reporter, "POST", "/filings/f-2/sent", `{"reference":"R-1"}`, nil)
		w.expectFiling("f-2", "sent")
		for _, path := range []string{"/corrections", "/runs", "/lists/banned/add", "/actuators/lab/disable", "/restorations/r-1/tighten", "/corrections/c-1/lift"} {
			w.fails("forbidden", reporter, "POST", path, `{}`)
		}
	})
}

// TestRoles_BuiltInRulesAreAsTheManualSays checks the rows of the manual's table that depend on approval rules.
func TestRoles_BuiltInRulesAreAsTheManualSays(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tokens := w.listRegimes("eu-nis2")
		tokens["rep"] = w.member("rep", "reporter")
		w.prove(tokens["com"])
		w.prove(tokens["aud"])
		w.open(breachIncident)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"r"}`)
		w.ok(201, "POST", "/retention/holds", `{"of":"i-1","reason":"claim"}`, nil)
		for _, c := range []struct{ path, body, allowed string }{
			{"/corrections/c-1/lift", `{"reason":"r"}`, "com"},
			{"/retention/holds/lh-1/release", `{"reason":"r"}`, "com"},
			{"/filings/f-2/finalize", "", "com rep"},
			{"/filings/f-2/fields", `{"name":"cross_border","text":"None"}`, "res com ap1 rep"},
			{"/users/erase", `{"user":"~3f9a0c1d5e7b2468","reason":"r"}`, "aud"},
		} {
			for _, name := range []string{"vie", "res", "com", "ap1", "aud", "rep"} {
				status, p, _ := w.by(tokens[name], "POST", c.path, c.body)
				if allowed := strings.Contains(c.allowed, name); allowed == (status == 403) {
					t.Errorf("%s for %s: %d %v", c.path, name, status, p)
				}
			}
		}
	})
}

func TestRoles_BeforeEnrollingNoApprovalIsPossible(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var lead api.NamedOperator
		w.joinsFirst("lead-1", "commander", &lead)
		const block, reason = `{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"r"}`, `{"reason":"r"}`
		w.good(lead.Token, "POST", "/corrections", block, nil)
		w.good(lead.Token, "POST", "/corrections/c-1/lift", reason, nil) // Without a plan, it needs no approval.
		tokens := w.rules(nil, nil)
		w.good(lead.Token, "POST", "/corrections", block, nil)
		w.fails("not_enrolled", lead.Token, "POST", "/corrections/c-2/lift", reason)
		request := w.asked(tokens["com"], "/corrections/c-2/lift", reason)
		w.fails("not_enrolled", lead.Token, "POST", "/approvals/"+request.ID+"/approve", reason)
	})
}

func TestPlan_NamesAContactsUnknownOrganization(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/keys", `{"org":"globex"}`, nil)
		const want = `Contact desk lists the organization Globex, which has no valid API key; did you mean "globex"?`
		p := examplePlan(t, func(p *plan.Plan) {
			p.Contacts = append(p.Contacts, plan.Contact{Name: "desk", Orgs: []string{"Globex"}, Channels: []plan.Channel{{Kind: "email", Address: "desk@globex.example"}}})
		})
		warnings := w.applyPlan(p, 0).Warnings
		if !slices.ContainsFunc(warnings, func(x api.Warning) bool { return x.Detail == want }) {
			t.Errorf("applying the plan: %+v", warnings)
		}
		if f := w.readinessFinding("ANDON-PLAN-812", "contact/desk/Globex"); f == nil || f.Message != want {
			t.Errorf("checking the plan: %+v", f)
		}
	})
}

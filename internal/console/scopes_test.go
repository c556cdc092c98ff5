package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

func stopPage() answers {
	return answers{"/overview": silentFleet(), "/proposals/threats": api.ThreatList{}, "/authority/ask": api.AuthorityAnswer{}, "/signals/s-1": api.Signal{},
		"/models": api.ModelList{}, "/corrections/preview": api.Preview{},
		"/proposals": `{"proposals":[{"rank":1,"correction":{"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-7"]}}}]}`}
}

func TestWhatIsProposedForACaseCoversEachSignal(t *testing.T) {
	one := func(s string) []string { return []string{s} }
	for want, first := range map[string]incident.Subject{
		"block --key k-5,k-4 --reason":            {Keys: one("k-5"), Orgs: one("acme")},
		"block --key k-2,k-4 --reason":            {Keys: one("k-2"), Users: one("bob"), Orgs: one("acme")},
		"a correction for each: key k-4 user bob": {Users: one("bob")},
	} {
		a := stopPage()
		a["/cases/t-4"] = api.TriageCase{ID: "t-4", Signals: []api.Signal{{ID: "s-1", Subject: incident.Subject{Keys: one("k-4")}}, {Subject: first}}}
		says(t, a.page(t, "/stop?case=t-4&do=block"), want)
	}
	row := api.IncidentRow{ID: "i-1", Subject: incident.Subject{Keys: one("k-4"), Orgs: one("acme")}, Scopes: []incident.Subject{{Keys: one("k-4")}, {Orgs: one("acme")}}}
	if got := stopFor(row); strings.Contains(got, "acme") {
		t.Error(got)
	}
	if got := restrict("", []order.RequestCaller{{Org: "acme", Key: "k-1"}, {Org: "globex"}}); got != "/corrections/new?org=acme&org=globex" {
		t.Error(got)
	}
}

func TestABlockOfAUserAndAKeyNeedsBoth(t *testing.T) {
	var p api.Proposal
	p.Correction = correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Orgs: []string{"acme"}, Users: []string{"bob"}, Keys: []string{"k-2", "k-4"}}}
	says(t, (&correctionSummary{NewCorrection: api.NewCorrectionFrom(p.Correction), Preview: &api.Preview{}}).Label(), "user bob with API keys k-2 and k-4 of acme")
}

func TestThePageToStopDoesNotRepeatASecret(t *testing.T) {
	secret := order.KeyPrefix + strings.Repeat("Ab3", 15)
	a := stopPage()
	if page := a.markup(t, "/stop?key="+secret); strings.Contains(page, secret) || !strings.Contains(page, "key=k-7") {
		t.Error(page)
	}
	a["/proposals"] = api.BadField("scope.keys[0]", "no key has this secret")
	if page := a.markup(t, "/stop?key="+secret); strings.Contains(page, secret) || !strings.Contains(page, `role="alert"`) {
		t.Error(page)
	}
}

func TestRestrictingThemIncludesTheChosenRequest(t *testing.T) {
	a := traffic()
	list := a["/requests"].(api.RequestList)
	list.Callers = []order.RequestCaller{{Org: "acme", Key: "k-9", NotServed: 1}}
	a["/requests"] = list
	says(t, a.markup(t, "/requests?id=r-0a1b2c3d-1"), "/corrections/new?key=k-9&amp;key=k-1")
}

func TestWhatIsRatifiedIsNotOfferedAgain(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.Ratification = &api.Ratification{State: "ratified", Approvals: 1, By: []string{"op-2"}}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/corrections/c-38/preview": api.ChangePreview{ID: "c-38"}}
	if page := a.page(t, "/corrections/c-38/ratify"); !strings.Contains(page, "needs no further confirmation") || strings.Contains(page, "more confirmation") || strings.Contains(page, "Confirm c-38") {
		t.Error(page)
	}
}

func TestAProvisionalRatificationAndCallsLeftOutAreSaid(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.Ratification = &api.Ratification{State: "pending", Approvals: 1, Provisional: true}
	p := api.ChangePreview{ID: "c-38"}
	p.Now.Reach = &api.Preview{Requests: new(int64(0)), RefusedFirst: true}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/corrections/c-38/preview": p}
	says(t, a.page(t, "/corrections/c-38/ratify"), "Provisional")
	says(t, a.page(t, "/corrections/c-38/lift"), "already refused")
}

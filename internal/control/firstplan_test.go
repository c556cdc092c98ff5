package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
	"andon/plan"
)

func (w *world) previewPlan(p *plan.Plan) api.PlanPreview {
	w.t.Helper()
	var preview api.PlanPreview
	w.ok(200, "POST", "/plan/preview", applyBody(w.t, p, 0), &preview)
	return preview
}

func TestPreviewPlan_NamesWhatCannotBeLiftedAlone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`
		w.create(block)
		w.create(strings.Replace(block, `"reason"`, `"mode":"shadow","reason"`, 1))
		w.create(stopLarge)
		w.create(strings.Replace(block, "acme", "globex", 1))
		w.ok(200, "POST", "/corrections/c-4/lift", `{"reason":"fixed"}`, nil)

		preview := w.previewPlan(examplePlan(t, nil))
		if !slices.Equal(preview.Corrections, []string{"c-1", "c-3"}) || preview.Restrictions[0] != "After this, you cannot lift c-1 or c-3 without a second operator." {
			t.Errorf("%+v", preview)
		}
		const nobodyApproves = "add an operator who can approve"
		if text := strings.Join(preview.Restrictions, " "); !strings.Contains(text, nobodyApproves) || !strings.Contains(text, "make incident decisions") {
			t.Errorf("with one operator: %s", text)
		}
		w.member("bea", "commander")
		if text := strings.Join(w.previewPlan(examplePlan(t, nil)).Restrictions, " "); strings.Contains(text, nobodyApproves) {
			t.Errorf("with two operators: %s", text)
		}
		w.bad(404, "no_plan", "GET", "/plan", "")

		alone := examplePlan(t, func(p *plan.Plan) {
			acts := slices.DeleteFunc(slices.Clone(authority.Acts), func(act authority.Act) bool { return act == authority.Irreversible })
			p.Authority = []authority.Rule{{Name: "alone", Acts: acts, Roles: []authority.Role{authority.Administrator}}}
		})
		if preview := w.previewPlan(alone); len(preview.Restrictions)+len(preview.Corrections) > 0 {
			t.Errorf("without approvals: %+v", preview)
		}
	})
}

func TestPaging_StatusAndCheckAgree(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		expect := func(w *world, what string, isUnpageable bool) {
			t.Helper()
			finding := w.readinessFinding("ANDON-PLAN-613", "paging")
			blocks := finding != nil && finding.Blocks()
			warns := strings.Contains(jsonText(w.waiting("alerts")), "cannot page")
			if blocks != isUnpageable || warns != isUnpageable {
				t.Errorf("%s: the check blocks: %t, and the status warns: %t", what, blocks, warns)
			}
		}
		w := alerted(t, newReceived(t, "audit", "revoked"))
		w.applyPlan(examplePlan(t, nil), 0)
		expect(w, "no endpoint takes pages", true)

		pager := newReceived(t, "pager", "page")
		w = alerted(t, pager)
		w.applyPlan(examplePlan(t, nil), 0)
		expect(w, "an endpoint takes pages", false)
		must(t, pager.Answer(sink.Answer{Status: 503, Times: 1}))
		w.ok(200, "POST", "/alerts/pager/test", "", nil)
		expect(w, "the endpoint has failed", true)
		w.restart()
		expect(w, "the endpoint failed before a restart", true)
		if finding := w.readinessFinding("ANDON-PLAN-613", "paging"); finding == nil || !strings.HasSuffix(finding.Do, "andon alerts test pager") {
			t.Errorf("the finding does not ask for another test: %+v", finding)
		}
		if e := w.endpoint("pager"); e.Failing.IsZero() || !strings.Contains(e.Error, "503") {
			t.Errorf("the time or the cause of the failure is lost: %s", jsonText(e))
		}
		w.ok(200, "POST", "/alerts/pager/test", "", nil)
		w.restart()
		expect(w, "the endpoint recovered before a restart", false)
	})
}

func TestPaging_WarnsUntilAnEndpointAcceptsAnAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := alerted(t, newReceived(t, "pager", "page"))
		w.applyPlan(examplePlan(t, nil), 0)
		expect := func(what string, wantWarning bool) {
			t.Helper()
			finding := w.readinessFinding("ANDON-PLAN-614", "alert-test")
			if (finding != nil) != wantWarning || finding != nil && finding.Blocks() {
				t.Errorf("%s: %+v", what, finding)
			}
			if endpoint := w.endpoint("pager"); endpoint.Untested != wantWarning {
				t.Errorf("%s: %+v", what, endpoint)
			}
		}
		expect("a new endpoint", true)
		w.ok(200, "POST", "/alerts/pager/test", "", nil)
		w.restart()
		expect("a tested endpoint after a restart", false)

		moved := newReceived(t, "pager", "page")
		w.config = func(c *core.Config) { c.Alerts = []controlconfig.AlertEndpoint{moved.AlertEndpoint} }
		w.restart()
		expect("an endpoint with a new URL", true)
	})
}

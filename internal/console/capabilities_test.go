package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/order"
)

func TestGateways_SayWhatTheyCannotEnforce(t *testing.T) {
	t.Parallel()
	const limits = "gw-1 is in observe mode, so it enforces nothing."
	list := api.PointList{Points: []api.Point{{Name: "gw-1", State: "synced", Mode: order.ModeObserve, Limits: limits,
		Endpoints: []order.Endpoint{{Type: order.EndpointGuardrail}}}}}
	a := answers{"/overview": api.Overview{}, "/points": list, "/corrections": api.CorrectionList{}}
	says(t, a.page(t, "/gateways"), "Observing", limits, "LiteLLM guardrail", "1 of 1 gateways cannot fully enforce every correction.")
}

func TestGateways_DoNotWarnOfHarmlessLimits(t *testing.T) {
	t.Parallel()
	list := api.PointList{Points: []api.Point{{Name: "gw-1", State: "synced", Limits: "Its hooks cannot apply limits.", LimitsHarmless: true}}}
	page := answers{"/overview": api.Overview{}, "/points": list, "/corrections": api.CorrectionList{}}.page(t, "/gateways")
	says(t, page, "In sync")
	if strings.Contains(page, "cannot") {
		t.Error(page)
	}
}

func TestUnenforcedStop_IsNotShownAsRefusing(t *testing.T) {
	t.Parallel()
	stop := api.Correction{State: "active", Unenforced: true, Hits: &api.Hits{Observed: 3}, Effect: api.Effect{Desired: 1, Limited: 1},
		ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Fallback: correction.NoFallback,
		Scope: correction.Scope{Models: []string{"sim-large"}}}
	a := traffic()
	a["/corrections/c-1"], a["/approvals"] = stop, `{}`
	a["/models/corrections"] = api.RestrictedModels{Models: []api.RestrictedModel{{Model: "sim-large", Total: 1, Corrections: []api.Correction{stop}}}}
	says(t, a.page(t, "/models"), "Stop not enforced")
	says(t, a.page(t, "/corrections/c-1"), "Requests affected 0", "3 requests served in observe mode", "Callers get Normal responses")
}

package console

import (
	"testing"

	"andon/api"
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

package effect

import (
	"slices"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/order"
)

const (
	clampOn    = `"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":`
	limitOn    = `"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h"},"scope":`
	filterOn   = `"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["x y"],"action":"block"}},"scope":`
	failoverOn = `"kind":"stop","params":{"level":"L2","cause":"outage"},"scope":`
	onBig      = `{"models":["big"]}`
)

func TestResolve_AFallbackKeepsRestrictionsButNoPin(t *testing.T) {
	t.Parallel()
	models := Catalog{"big": new(testModels.Model("big")), "small": new(testModels.Model("small"))}
	models["big"].OnStale = StaleFallBack
	for name, more := range map[string][]string{
		"no lease":                 nil,
		"a stop":                   {stop + onBig},
		"an operator's failover":   {failoverOn + onBig},
		"a stop beside a failover": {failoverOn + onBig, stop + onBig},
	} {
		w := worldWith(t, models, append(more, clampOn+onBig, pin+`"big-1"}`)...)
		w.Stale = true
		route, trial := NewRoute(models.Model("big"), Constraints{}), Trial{Request: plainRequest}
		if !w.Serves(&route, &trial) || route.Model.Name != "small" || trial.Verdict.OutputTokens != 5 || len(trial.Verdict.Pins) > 0 {
			t.Errorf("%s: %s serves under %+v", name, route.Model.Name, trial.Verdict)
		}
	}
}

func TestExplain_NamesWhatFollowsARequestToItsFallback(t *testing.T) {
	t.Parallel()
	restrictions := []string{clampOn + onBig, limitOn + onBig, filterOn + onBig}
	explain := func(failovers map[string]*api.Failover, more string) []string {
		e, err := Explain(&Caller{}, numbered(t, append(restrictions, more)...), testModels, nil, correction.Span{})
		if err != nil {
			t.Fatal(err)
		}
		e.Failovers = failovers
		got := e.Model(testModels.Model("big"), plainRequest)[0]
		if got.By != "small" {
			t.Fatalf("%+v", got)
		}
		return got.Change
	}
	failing := map[string]*api.Failover{"big": {Model: "big", Fallback: "small", Cause: order.CauseFailing}}
	if got := explain(failing, pin+`"big-2"}`); !slices.Equal(got, []string{"c-1", "c-2", "c-3"}) {
		t.Errorf("after a failover: %v", got)
	}
	if got := explain(nil, stop+onBig); !slices.Equal(got, []string{"c-1", "c-2", "c-3"}) {
		t.Errorf("after a stop: %v", got)
	}
}

// A gateway may have a stop that the control plane lacks, for example from an emergency order.
func TestResolve_ARecoveryCheckPassesOnlyFailovers(t *testing.T) {
	t.Parallel()
	for want, active := range map[string][]string{"big": {failoverOn + onBig}, "small": {failoverOn + onBig, stop + onBig}} {
		w := worldWith(t, testModels, active...)
		route := NewRoute(testModels.Model("big"), Constraints{})
		trial := Trial{Request: plainRequest}
		trial.Request.Excepted = []string{correction.EveryFailover}
		if !w.Serves(&route, &trial) || route.Model.Name != want {
			t.Errorf("under %v, the check goes to %s", active, route.Model.Name)
		}
	}
}

package effect

import (
	"reflect"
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

func TestResolve_OnlyAFailoverKeepsRestrictions(t *testing.T) {
	t.Parallel()
	models := Catalog{"big": new(testModels.Model("big")), "small": new(testModels.Model("small"))}
	models["big"].OnStale = StaleFallBack
	for name, c := range map[string]struct {
		more  []string
		limit int64
	}{
		"no lease":                 {nil, 5},
		"a stop":                   {[]string{stop + onBig}, 0},
		"an operator's failover":   {[]string{failoverOn + onBig}, 5},
		"a stop beside a failover": {[]string{failoverOn + onBig, stop + onBig}, 5},
	} {
		w := worldWith(t, models, append(c.more, clampOn+onBig, pin+`"big-1"}`)...)
		w.Stale = true
		route, trial := NewRoute(models.Model("big"), Constraints{}), Trial{Request: plainRequest}
		if !w.Serves(&route, &trial) || route.Model.Name != "small" || trial.Verdict.OutputTokens != c.limit || len(trial.Verdict.Pins) > 0 {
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
	if got := explain(nil, stop+onBig); !slices.Equal(got, []string{"c-3"}) {
		t.Errorf("after a stop: %v", got)
	}
}

func TestListDropped(t *testing.T) {
	t.Parallel()
	s := Snapshot{Models: testModels}
	for _, c := range numbered(t, clampOn+onBig, limitOn+`{"models":["big"],"orgs":["acme"]}`, limitOn+`{"models":["big"],"orgs":["globex"]}`,
		filterOn+onBig, clampOn+`{"all":true}`, clampOn+`{"models":["big","small"]}`, clampOn+`{"models":["claude"]}`) {
		s = s.With(&c)
	}
	got := s.ListDropped(parsed(t, "c-9", stop+`{"models":["big"],"orgs":["acme"]}`))
	if len(got) == 0 || !reflect.DeepEqual(got[0], Dropped{"big", "small", []string{"c-1", "c-2"}}) {
		t.Errorf("%+v", got)
	}
	if got := s.ListDropped(parsed(t, "c-9", stop+onBig+`,"fallback":"none"`)); got != nil {
		t.Errorf("without a fallback: %+v", got)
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

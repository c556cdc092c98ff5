package unreached_test

import (
	"slices"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

func TestUnreached_OffersOnlyWhatServesTheModel(t *testing.T) {
	t.Parallel()
	actuators := []unreached.Actuator{{Name: "pool", Models: []string{"large", "small"}}, {Name: "other", Models: []string{"small"}}}
	p := &plan.Plan{
		Models: []plan.Model{{Name: "large", Surfaces: []string{"api", "cloud", "lab"}}, {Name: "small", Surfaces: []string{"app"}}},
		Teams:  []plan.Team{{Name: "research", Contact: "research-chat"}},
		Surfaces: []plan.Surface{
			{Name: "api", Route: "gateway", Owner: "research"}, {Name: "lab", Route: "direct", Owner: "research"},
			{Name: "cloud", Route: "partner", Partner: "globex"}, {Name: "app", Route: "partner", Partner: "initech"},
		},
	}
	stop := &correction.Correction{ID: "c-1", Kind: correction.Stop, Scope: correction.Scope{Models: []string{"large"}}}
	got := slicesx.Map(unreached.Find(stop, actuators, p).Offers, func(o api.UnreachedOffer) string { return o.Action.Command() })
	want := []string{"andon actuators disable pool", "andon notices send --to research-chat,globex --incident c-1 --preview"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	stop.Scope.Orgs = []string{"acme"}
	if offers := unreached.Find(stop, actuators, p).Offers; offers != nil {
		t.Errorf("a stop for one customer: %+v", offers)
	}
}

package effect

import (
	"testing"

	"andon/correction"
)

func newRegionalCatalog() Catalog {
	return NewCatalog([]Entry{{Name: "big"}, {Name: "big-west", SameAs: "big"}, {Name: "tuned", TunedFrom: "big"}, {Name: "small"}})
}

// newEntryFailover returns a failover of the entry big for some callers.
func newEntryFailover(id, fallback string, callers correction.Scope) *correction.Correction {
	callers.Models = []string{"big"}
	callers.OnlyNamed = true
	return &correction.Correction{ID: id, Kind: correction.Stop, Params: correction.FailoverParams(), Scope: callers, Fallback: fallback}
}

func TestOnlyNamed_StoredFailoverStaysWide(t *testing.T) {
	t.Parallel()
	named := newEntryFailover("c-1", "small", correction.Scope{})
	stored := *named
	stored.Scope.OnlyNamed = false
	unknown := &Model{Name: "big", Base: "big", Derivative: "unlisted", Version: "unlisted"}
	for _, m := range append(newRegionalCatalog().Sorted(), unknown) {
		var q correction.Request
		m.Describe(&q)
		for c, want := range map[*correction.Correction]bool{named: m.Name == "big", &stored: m.Base == "big"} {
			matcher, err := NewMatcher(c, nil)
			if err != nil {
				t.Fatal(err)
			}
			if got := matcher.Applies(&q) == All; got != want {
				t.Errorf("%+v covers %s (%s): %t", c.Scope, m.Name, m.Derivative, got)
			}
		}
	}
}

func TestMasks_FollowsThePrecedenceOfFailovers(t *testing.T) {
	t.Parallel()
	models := newRegionalCatalog()
	whole := newEntryFailover("c-1", "small", correction.Scope{})
	ofKey := newEntryFailover("c-2", "tuned", correction.Scope{Keys: []string{"k-1"}})
	ofOrg := newEntryFailover("c-3", "tuned", correction.Scope{Orgs: []string{"acme"}})
	ofWest := newEntryFailover("c-4", "tuned", correction.Scope{})
	ofWest.Scope.Models = []string{"big-west"}
	all := []*correction.Correction{whole, ofKey, ofOrg, ofWest}
	for _, other := range all {
		for _, masked := range all {
			if got := models.Masks(other, masked); got != (other == whole && masked == ofKey) {
				t.Errorf("%s masks %s: %t", other.ID, masked.ID, got)
			}
		}
	}
}

func TestRoute_RollbackFollowsToAnotherDeployment(t *testing.T) {
	t.Parallel()
	rollback := correction.Correction{ID: "c-1", Kind: correction.Capability, Params: correction.Params{Pin: "big-1", Observed: true},
		Scope: correction.Scope{Models: []string{"big"}, When: `derivative == ""`}}
	for fallback, version := range map[string]string{"big-west": "big-1", "small": "", "tuned": "tuned"} {
		policy, err := correction.Compile([]correction.Correction{rollback, *newEntryFailover("c-2", fallback, correction.Scope{})})
		if err != nil {
			t.Fatal(err)
		}
		world := World{Policy: policy, Models: newRegionalCatalog()}
		route := NewRoute(world.Models.Model("big"), Constraints{})
		if !world.Serves(&route, &Trial{Request: plainRequest}) || route.Model.Name != fallback || route.Model.Version != version {
			t.Errorf("the failover to %s ends at %s, version %q", fallback, route.Model.Name, route.Model.Version)
		}
	}
}

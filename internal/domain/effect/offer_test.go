package effect

import (
	"slices"
	"testing"

	"andon/correction"
	"andon/order"
)

func TestOffers_FindEveryRouteToAVersion(t *testing.T) {
	t.Parallel()
	models := NewCatalog([]Entry{
		{Name: "big", Version: "big-2", Versions: map[string]string{"big-1": ""}, Sources: []order.ModelSource{{Version: "big-1", ID: "old"}}},
		{Name: "legacy", Sources: []order.ModelSource{{ID: "old"}}},
		{Name: "resold", SameAs: "big", Version: "big-1"},
		{Name: "small", Fallback: "legacy"},
	})
	newStop := func(model string, versions ...string) correction.Correction {
		scope := correction.Scope{Models: []string{model}, Versions: versions}
		return correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope}
	}
	withException := newStop("big", "big-1")
	withException.Except = &correction.Scope{Orgs: []string{"acme"}}
	ofOneOrg := newStop("big", "big-1")
	ofOneOrg.Scope.Orgs = []string{"acme"}
	allowlist := correction.Correction{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "allow_only"}, Scope: correction.Scope{Orgs: []string{"acme"}}}
	direct := []string{"legacy", "resold", "big"}
	withFallback := []string{"legacy", "resold", "small", "big"}
	listAsked := func(s *Snapshot) (names []string) {
		for _, offer := range models.SelectOffers(s.ListOffers(), "big", "big-1") {
			names = append(names, offer.Asked.Name)
		}
		return slices.Compact(names)
	}
	for name, tc := range map[string]struct {
		active           correction.Correction
		anyone, ordinary []string
	}{
		"stopped":          {active: newStop("big", "big-1")},
		"fallback":         {newStop("small"), withFallback, withFallback},
		"one organization": {ofOneOrg, direct, direct},
		"exception":        {withException, direct, nil},
		"allowlist":        {allowlist, direct, nil},
	} {
		s := Snapshot{Models: models}.With(models.WidenStop(&tc.active))
		if got := listAsked(&s); !slices.Equal(got, tc.anyone) {
			t.Errorf("%s: callers get big-1 through %v, want %v", name, got, tc.anyone)
		}
		if got := listAsked(s.WithoutExemptCallers()); !slices.Equal(got, tc.ordinary) {
			t.Errorf("%s: ordinary callers get big-1 through %v, want %v", name, got, tc.ordinary)
		}
	}
}

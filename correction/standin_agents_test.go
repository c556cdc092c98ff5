package correction

import (
	"maps"
	"slices"
	"testing"
)

func TestStandIn_SessionAgentsBecomesSessionParallel(t *testing.T) {
	t.Parallel()
	older := slices.DeleteFunc(KnownNeeds(), func(name string) bool { return name == NeedsSessionAgents })
	for _, test := range []struct {
		clamp, want map[string]float64
		isStricter  bool
	}{
		{map[string]float64{clampAgents: 2, clampSteps: 9}, map[string]float64{clampParallel: 2, clampSteps: 9}, true},
		{map[string]float64{clampAgents: 2, clampParallel: 5}, map[string]float64{clampParallel: 2}, true},
		{map[string]float64{clampAgents: 5, clampParallel: 2}, map[string]float64{clampParallel: 2}, false},
	} {
		c := &Correction{ID: "c-1", Kind: Capability, Params: Params{Clamp: maps.Clone(test.clamp)}, Scope: Scope{All: true}, Reason: "runaway agents"}
		c.Needs = NeedsOf(c)
		standIn, beyond := StandIn(c, older)
		if !maps.Equal(standIn.Params.Clamp, test.want) || (len(beyond) > 0) != test.isStricter {
			t.Errorf("the substitute for %v is %v, and %q", test.clamp, standIn.Params.Clamp, beyond)
		}
		if !maps.Equal(c.Params.Clamp, test.clamp) {
			t.Errorf("the original %v was changed to %v", test.clamp, c.Params.Clamp)
		}
	}
}

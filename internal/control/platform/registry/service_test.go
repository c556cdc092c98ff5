package registry

import (
	"maps"
	"slices"
	"testing"

	"andon/internal/control/core"
	"andon/internal/lib/slicesx"
)

func TestAddAndRemove_KeepTheOrderAndTheModelsCurrent(t *testing.T) {
	t.Parallel()
	c := New(&core.Core{})
	add := func(gateway, model string) {
		c.Add(&Point{Gateway: gateway, Models: []string{model}})
	}
	expect := func(gateways, models []string) {
		t.Helper()
		ordered := slicesx.Map(c.Ordered(), func(p *Point) string { return p.Gateway })
		if !slices.Equal(ordered, gateways) || !slices.Equal(slices.Sorted(maps.Keys(c.Points)), gateways) {
			t.Errorf("the gateways are %q and %v, want %q", ordered, c.Points, gateways)
		}
		if served := slices.Sorted(maps.Keys(c.ModelNamesLocked().Models)); !slices.Equal(served, models) {
			t.Errorf("the models are %q, want %q", served, models)
		}
	}
	add("gw-2", "big")
	expect([]string{"gw-2"}, []string{"big"})
	add("gw-3", "big")
	add("gw-1", "small")
	expect([]string{"gw-1", "gw-2", "gw-3"}, []string{"big", "small"})
	add("gw-1", "tiny")
	expect([]string{"gw-1", "gw-2", "gw-3"}, []string{"big", "tiny"})
	c.Remove("gw-1")
	c.Remove("unknown")
	expect([]string{"gw-2", "gw-3"}, []string{"big"})
}

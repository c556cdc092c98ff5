package gateway

import (
	"testing"

	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
)

func TestPricesFile_PricesEachVersionByItsOwnName(t *testing.T) {
	t.Parallel()
	const table = `{"m": {"input_cost_per_token": 1e-06, "output_cost_per_token": 1e-06},
		"own": {"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-06},
		"m-old": {"input_cost_per_token": 3e-06, "output_cost_per_token": 1e-06},
		"groq/m-older": {"input_cost_per_token": 4e-06, "output_cost_per_token": 1e-06},
		"ft:m": {"input_cost_per_token": 5e-06, "output_cost_per_token": 1e-06}}`
	g := newPlane(t).start(startSim(t), func(c *Config) {
		other := c.Upstreams[0]
		other.Name = "groq"
		c.Upstreams = append(c.Upstreams, other)
		c.Models = []settings.Model{
			{Name: "m", Upstream: "sim", Version: "m-new", Versions: []settings.Version{{Version: "m-old"}, {Version: "m-older", Upstream: "groq"}, {Version: "m-oldest"}},
				Price: settings.Price{PerFileSearch: "0.0025"}},
			{Name: "own", Upstream: "sim", Price: settings.Price{InputPerM: "9", OutputPerM: "9"}},
		}
		c.Prices = must(pricetable.Parse([]byte(table), c.Upstreams))
	})
	k := g.catalog()
	readInputRate := func(m *model) float64 {
		if m.price == nil {
			return 0
		}
		return m.price.InputPerM
	}
	for name, want := range map[string]float64{"m": 1, "m-new": 1, "m-old": 3, "m-older": 4, "m-oldest": 0, "ft:m:acme::1": 5, "own": 9, "own-2026-01-01": 9} {
		if got := readInputRate(k.resolve(name)); got != want {
			t.Errorf("%s costs %v, want %v", name, got, want)
		}
	}
	if k.resolve("m-old").price.PerFileSearch == nil {
		t.Error("a version lacks the model's own fee")
	}
	if got := readInputRate(k.models["m"].pinned("m-old")); got != 3 {
		t.Errorf("a pinned version costs %v, want 3", got)
	}
}

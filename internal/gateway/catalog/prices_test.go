package catalog

import (
	"sync/atomic"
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
	upstreams := []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: "http://127.0.0.1:1"}, {Name: "groq", Wire: "all", BaseURL: "http://127.0.0.1:1"}}
	models := []settings.Model{
		{Name: "m", Upstream: "sim", Version: "m-new", Price: settings.Price{PerFileSearch: "0.0025"},
			Versions: []settings.Version{{Version: "m-old"}, {Version: "m-older", Upstream: "groq"}, {Version: "m-oldest"}}},
		{Name: "own", Upstream: "sim", Price: settings.Price{TokenRates: settings.TokenRates{InputPerM: "9", OutputPerM: "9"}}},
	}
	prices, err := pricetable.Parse([]byte(table), upstreams)
	if err != nil {
		t.Fatal(err)
	}
	source := &Source{Settings: settings.Gateway{Upstreams: upstreams, Models: models}, Prices: prices}
	builder := Builder{Started: &source.Settings, PromptRoom: new(atomic.Int64)}
	k, err := builder.Build(source, nil)
	if err != nil {
		t.Fatal(err)
	}
	readInputRate := func(m *Model) float64 {
		if m.EffectivePrice == nil {
			return 0
		}
		return m.EffectivePrice.InputPerM
	}
	for name, want := range map[string]float64{"m": 1, "m-new": 1, "m-old": 3, "m-older": 4, "m-oldest": 1, "ft:m:acme::1": 5, "own": 9, "own-2026-01-01": 9} {
		if got := readInputRate(k.Resolve(name)); got != want {
			t.Errorf("%s costs %v, want %v", name, got, want)
		}
	}
	reported := k.ByName["m"].listVersionPrices()
	if len(reported) != 2 || reported["m-old"].InputPerM != 3 || reported["m-oldest"] != nil {
		t.Errorf("the control plane is told the prices %v", reported)
	}
	if k.Resolve("m-old").EffectivePrice.PerFileSearch == nil {
		t.Error("a version lacks the model's own fee")
	}
	if got := readInputRate(k.ByName["m"].AtPinned("m-old")); got != 3 {
		t.Errorf("a pinned version costs %v, want 3", got)
	}
}

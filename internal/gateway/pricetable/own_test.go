package pricetable

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/order"
)

const tiered = `"m": {` + ordinary + `, "input_cost_per_token_above_200k_tokens": 4e-06, "input_cost_per_token_flex": 1e-06,
	"input_cost_per_token_priority": 6e-06, "output_cost_per_token_priority": 3e-05, "provider_specific_entry": {"fast": 6},
	"search_context_cost_per_query": 0.5, "web_search_billing_unit": "per_prompt"}`

func TestCombine_AddsToTheEntryOrReplacesIt(t *testing.T) {
	t.Parallel()
	entry := parseTable(t, tiered).Find("u", "m")
	long := order.Consumption{Input: 1_000_000}
	use := func(b order.Breakdown) order.Consumption { return order.Consumption{Input: 100_000, Breakdown: b} }
	doubled := settings.Price{Multipliers: map[string]settings.Amount{"priority": "2"}}
	for name, tc := range map[string]struct {
		own  settings.Price
		used order.Consumption
		want float64
	}{
		"a fee keeps the tiers":       {settings.Price{PerFileSearch: "1"}, long, 4},
		"a fee counts":                {settings.Price{PerFileSearch: "1"}, use(order.Breakdown{FileSearches: 1}), 1.2},
		"an own search fee wins":      {settings.Price{PerSearch: "1"}, use(order.Breakdown{Searches: 2}), 2.2},
		"a multiplier replaces rates": {doubled, use(order.Breakdown{Tier: "priority"}), 0.4},
		"other multipliers stay":      {doubled, use(order.Breakdown{Tier: "fast"}), 1.2},
		"other tiers stay":            {doubled, long, 4},
		"rates replace a multiplier": {settings.Price{Tiers: []settings.PriceTier{{Name: "fast", InputPerM: "9", OutputPerM: "9"}}},
			use(order.Breakdown{Tier: "fast"}), 0.9},
		"a complete price wins": {settings.Price{InputPerM: "1", OutputPerM: "1"}, long, 1},
	} {
		if got, _ := Combine(tc.own.Parse(), entry).Charge(tc.used); math.Abs(got-tc.want) > 1e-9 {
			t.Errorf("%s: the cost is $%v, want $%v", name, got, tc.want)
		}
	}
	if !reflect.DeepEqual(entry, parseTable(t, tiered).Find("u", "m")) {
		t.Error("the table's entry has changed")
	}
	for _, own := range []settings.Price{doubled, {PerSearch: "0"}} {
		if price := Combine(own.Parse(), nil); price != nil {
			t.Errorf("without an entry, the model has the price %+v", price)
		}
	}
}

func TestCombine_KeepsEveryOwnRate(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[order.Price]().Fields() {
		if field.Type != reflect.TypeFor[*float64]() {
			continue
		}
		own := &order.Price{OnlyPerRequest: true}
		reflect.ValueOf(own).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(new(7.0)))
		if reflect.ValueOf(Combine(own, &order.Price{InputPerM: 1})).Elem().FieldByIndex(field.Index).IsNil() {
			t.Errorf("%s is lost", field.Name)
		}
	}
}

func TestSearchesUnasked_KnowsPerplexitysModels(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]bool{"perplexity/new fee": true, "acme/perplexity/sonar": true, "perplexity/llama": false, "gpt fee": false} {
		price := &order.Price{FileEntry: strings.Fields(entry)[0]}
		if strings.HasSuffix(entry, " fee") {
			price.PerSearch = new(0.01)
		}
		if got := SearchesUnasked(price, "m"); got != want {
			t.Errorf("%s: got %v", entry, got)
		}
	}
	if SearchesUnasked(&order.Price{InputPerM: 1}, "sonar") {
		t.Error("the name alone makes a model search")
	}
}

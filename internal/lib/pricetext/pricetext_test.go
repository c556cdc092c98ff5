package pricetext

import (
	"reflect"
	"testing"

	"andon/order"
)

func TestDescribe_PutsCommonRatesFirst(t *testing.T) {
	full := &order.Price{InputPerM: 5, OutputPerM: 30, CachedPerM: new(0.5), PerSearch: new(0.01), Options: &order.PriceOptions{
		Multipliers: map[string]float64{"us": 1.1},
		Tiers: []order.PriceTier{
			{AboveTokens: 272_000, Rates: order.Price{InputPerM: 10, OutputPerM: 45}},
			{Name: "flex", Rates: order.Price{InputPerM: 2.5, OutputPerM: 15}},
			{Name: "priority", Rates: order.Price{InputPerM: 10, OutputPerM: 60}},
		}}}
	for price, want := range map[*order.Price][2]string{
		nil:  {"", ""},
		full: {"$5 / $30", "cached $0.50, above 272k $10 / $45, priority $10 / $60, $0.01 per search, and 2 more"},
		{OnlyPerRequest: true, PerRequest: new(0.2)}: {"$0.20 per request", ""},
		{OnlyPerRequest: true, PerImage: new(0.04)}:  {"$0.04 per image", ""},
	} {
		d := Describe(price)
		if got := [2]string{d.Main, d.Brief()}; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDescribe_ShowsEveryRate(t *testing.T) {
	for field := range reflect.TypeFor[order.Price]().Fields() {
		if field.Type != reflect.TypeFor[*float64]() {
			continue
		}
		var price order.Price
		reflect.ValueOf(&price).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(new(7.0)))
		if len(Describe(&price).Rates) != 1 {
			t.Errorf("%s is not shown", field.Name)
		}
	}
}

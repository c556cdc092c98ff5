package pricetable

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/order"
)

// listTokenRates returns the names of the fields that are prices per million tokens.
func listTokenRates(t reflect.Type) (names []string) {
	for field := range t.Fields() {
		if strings.HasSuffix(field.Name, "PerM") {
			names = append(names, field.Name)
		}
	}
	return names
}

// A price and a tier declare their token rates separately, because the reference describes them differently.
func TestTokenRates_AreTheSameInEveryList(t *testing.T) {
	t.Parallel()
	rates := listTokenRates(reflect.TypeFor[settings.Price]())
	if ofTier := listTokenRates(reflect.TypeFor[settings.PriceTier]()); len(rates) == 0 || !slices.Equal(rates, ofTier) {
		t.Fatalf("a price has the rates %v, and a tier %v", rates, ofTier)
	}
	var tier settings.PriceTier
	for i, name := range rates {
		reflect.ValueOf(&tier).Elem().FieldByName(name).SetString(strconv.Itoa(i + 1))
	}
	var c converter
	c.setStandardRates(&tier)
	c.price.Tiers = []settings.PriceTier{tier}
	parsed := c.price.Parse()
	for i, name := range rates {
		for where, price := range map[string]order.Price{"the standard price": *parsed, "a tier": parsed.Options.Tiers[0].Rates} {
			rate := reflect.Indirect(reflect.ValueOf(price).FieldByName(name))
			if !rate.IsValid() || rate.Float() != float64(i+1) {
				t.Errorf("%s is lost or changed in %s", name, where)
			}
		}
	}
}

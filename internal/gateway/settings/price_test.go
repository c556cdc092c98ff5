package settings

import (
	"reflect"
	"strconv"
	"testing"

	"andon/order"
)

func TestPriceParse_KeepsEveryTokenRate(t *testing.T) {
	t.Parallel()
	var rates TokenRates
	for field, value := range reflect.ValueOf(&rates).Elem().Fields() {
		value.SetString(strconv.Itoa(field.Index[0] + 1))
	}
	parsed := Price{TokenRates: rates, Tiers: []PriceTier{{TokenRates: rates}}}.Parse()
	for field := range reflect.TypeFor[TokenRates]().Fields() {
		for where, price := range map[string]order.Price{"the standard price": *parsed, "a tier": parsed.Options.Tiers[0].Rates} {
			rate := reflect.Indirect(reflect.ValueOf(price).FieldByName(field.Name))
			if !rate.IsValid() || rate.Float() != float64(field.Index[0]+1) {
				t.Errorf("%s is lost or changed in %s", field.Name, where)
			}
		}
	}
}

package fleet

import (
	"testing"

	"andon/order"
)

func TestPriceList_PricesVersionsAndDerivatives(t *testing.T) {
	t.Parallel()
	current := &order.Price{InputPerM: 1}
	other := &order.Price{InputPerM: 2}
	prices := priceList{}
	prices.addModel(&order.ModelNames{Name: "large"}) // from a gateway that reports no prices
	prices.addModel(&order.ModelNames{Name: "large", Price: current, VersionPrices: map[string]*order.Price{"v1": other, "v0": nil}})
	prices.addModel(&order.ModelNames{Name: "tuned", Price: other})
	for request, want := range map[[3]string]*order.Price{
		{"large", "", "v2"}:       current,
		{"large", "", "v1"}:       other,
		{"large", "", "v0"}:       nil,
		{"large", "tuned", ""}:    other,
		{"large", "unlisted", ""}: current,
		{"removed", "", ""}:       nil,
	} {
		if got := prices.findTariff(request[0], request[1], request[2]).Price; got != want {
			t.Errorf("%q costs %v, want %v", request, got, want)
		}
	}
}

package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

func TestMergeGaps_CoversBothPeriodsOfAGateway(t *testing.T) {
	t.Parallel()
	lost := api.MissingRecord{Gateway: "gw-1", Since: time.Unix(10, 0), Until: time.Unix(20, 0)}
	silent := api.MissingRecord{Gateway: "gw-1", Since: time.Unix(30, 0)}
	for _, gaps := range [][]api.MissingRecord{{lost, silent}, {silent, lost}} {
		merged := MergeGaps(gaps)
		if len(merged) != 1 || !merged[0].Since.Equal(lost.Since) || !merged[0].Until.IsZero() {
			t.Errorf("%+v", merged)
		}
	}
}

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

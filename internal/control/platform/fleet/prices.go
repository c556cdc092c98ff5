package fleet

import (
	"reflect"
	"slices"

	"andon/order"
)

// agreedPrices returns the price of each model on which gateways agree. Older gateways only say
// which models have no price.
func agreedPrices(points map[string]*Point) map[string]*order.Price {
	prices := map[string]*order.Price{}
	for _, p := range points {
		for i := range p.names {
			m := &p.names[i]
			switch others, seen := prices[m.Name]; {
			case m.Price == nil && !slices.Contains(p.Unpriced, m.Name):
			case !seen:
				prices[m.Name] = m.Price
			case !samePrice(others, m.Price):
				prices[m.Name] = nil
			}
		}
	}
	return prices
}

func samePrice(a, b *order.Price) bool { return reflect.DeepEqual(a, b) }

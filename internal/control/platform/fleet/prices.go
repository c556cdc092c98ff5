package fleet

import (
	"maps"
	"reflect"
	"slices"

	"andon/correction"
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

// SetSpendSubstitute fills in what older gateways enforce instead of a new spend limit. They report
// no prices, so these come from newer gateways and from the configuration. The caller holds mu.
func (c *Service) SetSpendSubstitute(cor *correction.Correction) {
	if !cor.IsSpendLimit() {
		return
	}
	priced, highest := map[string]bool{}, -1.0
	note := func(model, base string, price *order.Price) {
		if scope := cor.Scope.Models; len(scope) > 0 && !slices.Contains(scope, model) && !slices.Contains(scope, base) {
			return
		}
		_, known := price.Charge(order.Consumption{})
		if priced[model] = priced[model] || known; known {
			highest = max(highest, price.HighestPerM())
		}
	}
	for _, m := range c.Cfg.Models {
		note(m.Name, m.Base, m.Price)
	}
	for _, p := range c.Points {
		for _, name := range p.Models {
			note(name, "", nil)
		}
		for _, m := range p.names {
			note(m.Name, m.Base, m.Price)
		}
	}
	if highest >= 0 {
		maps.DeleteFunc(priced, func(_ string, known bool) bool { return known })
		cor.SubstituteStops = slices.Sorted(maps.Keys(priced))
		cor.SubstituteTokens = max(1, int64(min(float64(cor.Params.Maximum())/highest, 1e15)))
	}
}

package fleet

import (
	"maps"
	"slices"

	"andon/correction"
	"andon/order"
)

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
	for _, p := range c.registry.Points {
		for _, name := range p.Models {
			note(name, "", nil)
		}
		for _, m := range p.Names() {
			note(m.Name, m.Base, m.Price)
		}
	}
	if highest >= 0 {
		maps.DeleteFunc(priced, func(_ string, known bool) bool { return known })
		cor.SubstituteStops = slices.Sorted(maps.Keys(priced))
		cor.SubstituteTokens = max(1, int64(min(float64(cor.Params.Maximum())/highest, 1e15)))
	}
}

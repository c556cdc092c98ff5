package spend

import (
	"andon/internal/wire"
	"andon/order"
)

// AssumedSecondModel prices a second model that has no price. It has the highest list prices of Anthropic, whose
// API reports such models.
var AssumedSecondModel = order.Price{InputPerM: 15, OutputPerM: 75, CacheWritePerM: new(18.75)}

// chargeSteps prices each step by itself, because it has its own model and its own size of prompt. The last step
// of the request's own model gets whatever the other steps leave of the total, including the fees for tools.
func (t Tariff) chargeSteps(total order.Consumption, steps []wire.Step) (dollars float64) {
	last := len(steps) - 1
	for i, step := range steps {
		if step.Model == "" {
			last = i
		}
	}
	lastModel := ""
	for i, step := range steps {
		if i == last {
			lastModel = step.Model
			continue
		}
		used := order.Consumption{Input: step.Input, Output: step.Output, Cached: step.Cached, CacheWrite: step.CacheWrite,
			Region: total.Region, CacheWrite1h: step.CacheWrite1h}
		if step.Model == "" || t.hasTier(step.Model, total.Tier) {
			used.Tier = total.Tier
		}
		dollars += t.chargeStep(step.Model, used)
		total.Input = max(0, total.Input-step.Input)
		total.Output = max(0, total.Output-step.Output)
		total.Cached = max(0, total.Cached-step.Cached)
		total.CacheWrite = max(0, total.CacheWrite-step.CacheWrite)
		total.CacheWrite1h = max(0, total.CacheWrite1h-step.CacheWrite1h)
	}
	return dollars + t.chargeStep(lastModel, total)
}

// hasTier reports whether a second model has a price for a tier. An advisor without a fast mode runs at its usual price.
func (t Tariff) hasTier(model, tier string) bool {
	return len(t.findPrice(model).FindUnpriced(order.Consumption{Tier: tier})) == 0
}

func (t Tariff) chargeStep(model string, used order.Consumption) float64 {
	dollars, priced := t.findPrice(model).Charge(used)
	if priced {
		return dollars
	}
	own, _ := t.Price.Charge(used)
	assumed, _ := AssumedSecondModel.Charge(used)
	return max(own, assumed)
}

// findPrice returns the price of a step's model, or nil.
func (t Tariff) findPrice(model string) *order.Price {
	if model == "" {
		return t.Price
	}
	if t.Models == nil {
		return nil
	}
	return t.Models.FindPrice(model)
}

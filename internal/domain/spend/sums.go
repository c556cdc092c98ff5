package spend

import (
	"andon/internal/wire"
	"andon/order"
)

// IsProportional reports whether a request costs a fixed rate for each of its text tokens and nothing else, whatever
// the prices are. CostOfSum can price many such requests at once.
func IsProportional(basis Basis, u *wire.Usage) bool {
	onlyText := order.Breakdown{Tier: u.Tier, Region: u.Region, Reasoning: u.Reasoning, CacheWrite1h: u.CacheWrite1h}
	partsFit := u.Cached+u.CacheWrite <= u.Input && u.CacheWrite1h <= u.CacheWrite && u.Reasoning <= u.Output
	return basis == Tokens && u.Input > 0 && u.Steps == nil && u.Breakdown == onlyText && partsFit
}

// ListSteps returns the numbers of input tokens from which a request has other rates.
func (t Tariff) ListSteps() (steps []int64) {
	if t.Price == nil || t.Price.Options == nil {
		return nil
	}
	for _, tier := range t.Price.Options.Tiers {
		steps = append(steps, tier.AboveTokens+1)
	}
	return steps
}

// CostOfSum is Cost for the added usage of proportional requests. They must have the same service tier and region,
// and their inputs must lie between the same two steps of ListSteps.
func (t Tariff) CostOfSum(sum wire.Usage, longestInput int64) (dollars float64, priced bool) {
	if t.Price == nil {
		return 0, false
	}
	used := t.measure(&sum, 0)
	used.LongestPrompt = longestInput
	return t.Price.Charge(used)
}

package correction

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/words"
)

// MetricSpend is the metric of a spend limit. It counts millionths of a US dollar.
const MetricSpend = "spend"

// NeedsSpend is the feature that a gateway needs for spend limits.
const NeedsSpend = "rate.spend"

var amountPattern = regexp.MustCompile(`^[0-9]{1,9}(\.[0-9]{1,6})?$`)

// Millionths converts US dollars into the unit of a spend limit.
func Millionths(dollars float64) int64 { return int64(math.Round(min(dollars, 1e9) * 1e6)) }

// Maximum returns what a rate limit allows in the unit of its metric, and 0 for other corrections.
func (p *Params) Maximum() int64 {
	if p.Limit != nil {
		return *p.Limit
	}
	dollars, _ := strconv.ParseFloat(p.Amount, 64)
	return Millionths(dollars)
}

// IsSpendLimit reports whether the correction is a rate limit in dollars.
func (c *Correction) IsSpendLimit() bool { return c.Params.Metric == MetricSpend }

// checkMaximum checks the limit or the amount of a rate limit.
func (p *Params) checkMaximum() *FieldError {
	switch spend := p.Metric == MetricSpend; {
	case spend && p.Limit != nil:
		return wrong("params.limit", "A spend limit takes an amount in US dollars instead of a limit.")
	case spend && (!amountPattern.MatchString(p.Amount) || p.Maximum() == 0):
		return wrong("params.amount", words.QuoteInput(p.Amount)+" is not an amount in US dollars. Use a number from 0.000001 to 999999999, such as 50 or 0.25.")
	case spend:
	case p.Amount != "":
		return wrong("params.amount", "Only the metric spend takes an amount. Use a limit instead.")
	case p.Limit == nil:
		return wrong("params.limit", "The rate limit needs a maximum. Use a whole number of at least 1.")
	case *p.Limit < 1:
		return wrong("params.limit", fmt.Sprintf("A rate limit of %d would refuse every request. Use at least 1, or use a block or a stop instead.", *p.Limit))
	}
	return nil
}

// withoutSpend replaces a spend limit by a limit on tokens. UnpricedStop completes the substitute.
func withoutSpend(c *Correction) string {
	tokens, unpriced := c.SubstituteTokens, c.SubstituteStops
	c.Counter, c.SubstituteTokens, c.SubstituteStops = "", 0, nil
	if tokens == 0 {
		c.Kind, c.Params, c.Fallback = Stop, Params{Level: "L3"}, NoFallback
		return "refuses every request in the scope, because the control plane knows no price for its models"
	}
	c.Params.Metric, c.Params.Amount, c.Params.Limit = "total_tokens", "", &tokens
	beyond := "allows " + words.Number(tokens) + " total tokens, which is the amount at the highest price in the scope"
	if len(unpriced) > 0 {
		beyond += ", and stops the models without a known token price (" + strings.Join(unpriced, ", ") + ")"
	}
	return beyond
}

// spendBecomesStop reports whether a gateway with these features would stop the whole scope of a spend limit.
func (c *Correction) spendBecomesStop(features []string) bool {
	return c.IsSpendLimit() && c.SubstituteTokens == 0 && !slices.Contains(features, NeedsSpend)
}

// UnpricedStop returns the stop that a gateway with these features enforces beside the StandIn of
// a spend limit, or nil.
func (c *Correction) UnpricedStop(features []string) *Correction {
	if len(c.SubstituteStops) == 0 || c.SubstituteTokens == 0 || slices.Contains(features, NeedsSpend) {
		return nil
	}
	stop := *c
	stop.ID, stop.SubstituteTokens, stop.Share = c.ID+"-unpriced", 0, 0 // Another ID would draw another share.
	stop.Scope.All, stop.Scope.Models = false, c.SubstituteStops
	standIn, _ := StandIn(&stop, features)
	return standIn
}

package correction

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"

	"andon/internal/lib/words"
)

// MetricSpend is the metric of a spend limit. It counts millionths of a US dollar.
const MetricSpend = "spend"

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

// CountsLike reports whether two limits have the same metric, window and per.
func (p *Params) CountsLike(other *Params) bool {
	return p.Metric == other.Metric && p.Window == other.Window && cmp.Or(p.Per, "global") == cmp.Or(other.Per, "global")
}

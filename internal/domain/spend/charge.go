package spend

import (
	"cmp"

	"andon/internal/wire"
	"andon/signaltype"
)

// Charge is what one request, or a group of similar ones, has used and cost. The zero value is a request on which no
// model has worked.
type Charge struct {
	Input, Output int64 // tokens
	Cached        int64 // the part of Input that was read from the provider's cache
	Dollars       float64

	IsBilled    bool // A model has worked on it.
	IsPriced    bool // Dollars is known.
	IsEstimated bool // The provider has reported no usage, so Input is the gateway's estimate.
}

// Charge returns the cost of a request on which a model has worked. estimatedInput counts if u has no input tokens.
func (t Tariff) Charge(u wire.Usage, estimatedInput int64) Charge {
	if t.Basis != Tokens { // These routes do not charge for the size of the body.
		estimatedInput = 0
	}
	c := Charge{Input: cmp.Or(u.Input, estimatedInput), Output: u.Output, Cached: u.Cached, IsBilled: t.Basis != Nothing}
	c.IsEstimated = u.Input == 0 && estimatedInput > 0
	if c.Input > 0 || t.Basis == Requests && t.IsKnown() {
		c.Dollars, c.IsPriced = t.Cost(u, estimatedInput)
	}
	return c
}

// Classify returns how the charge is known, as the field "cost" of the signal traffic.calls says it.
func (c *Charge) Classify() string {
	switch {
	case !c.IsBilled:
		return signaltype.CostNone
	case !c.IsPriced:
		return signaltype.CostUnpriced
	case c.IsEstimated:
		return signaltype.CostEstimated
	}
	return signaltype.CostReported
}

// Times returns the charge of so many equal requests.
func (c Charge) Times(requests int64) Charge {
	c.Input *= requests
	c.Output *= requests
	c.Cached *= requests
	c.Dollars *= float64(requests)
	return c
}

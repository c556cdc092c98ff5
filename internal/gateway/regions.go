package gateway

import (
	"cmp"

	"andon/internal/wire"
)

// findWrongRegion returns why one of the model IDs that the provider would get is of another region, or nil.
func (c *call) findWrongRegion() *wire.Problem {
	p := c.model.WrongRegion
	for _, other := range c.others {
		p = cmp.Or(p, other.WrongRegion)
	}
	return p
}

// refuseRegion refuses a call that asks for another region. It returns what forward returns.
func (x *exchange) refuseRegion(c *call, p *wire.Problem) bool {
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	x.tally.unused = true
	x.fail(p)
	return true
}

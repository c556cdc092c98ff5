package record

import "andon/order"

// Name returns the outcome as the list of requests names it, for a request that no correction has changed.
func (o Outcome) Name() string { return order.Outcomes[kindOf(o, false)] }

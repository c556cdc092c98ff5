package traffic

import (
	"context"

	"andon/api"
	"andon/order"
)

// Counted is what the gateways' records have of the requests that match a question.
type Counted struct {
	Total    int64
	Answered int  // gateways that have a record and answered, and ClickHouse
	Lost     bool // one of them could not record all requests
	Missing  []api.MissingRecord
}

// Callers returns who made the recorded requests that match, the most requests first, and whether
// there may be more. The caller must not hold mu.
func (c *Service) Callers(ctx context.Context, ask order.RequestsAsk) (callers []order.RequestCaller, more bool, err error) {
	ask.Limit = 2 // the smallest page
	ask.BudgetMS = defaultBudgetMS
	v, err := c.list(ctx, recordQuery{ask: &ask})
	if err != nil {
		return nil, false, err
	}
	return v.Callers, v.CallerCount > int64(len(v.Callers)) || !v.UnreadBefore.IsZero(), nil
}

// Count returns how many recorded requests match. The caller must not hold mu.
func (c *Service) Count(ctx context.Context, ask order.RequestsAsk) (v Counted, err error) {
	ask.Oldest, ask.Limit = true, 1
	ask.BudgetMS = defaultBudgetMS
	v.Missing, err = c.readRecords(ctx, recordQuery{ask: &ask, isBrief: true}, func(a *order.Requests) {
		v.Answered++
		v.Total += a.Total
		v.Lost = v.Lost || a.Lost > 0
	})
	return v, err
}

package traffic

import (
	"context"

	"andon/api"
	"andon/order"
)

// Counted is what the gateways' records have of the requests that match a question.
type Counted struct {
	Total    int64
	Answered int  // gateways that have a record and answered
	Lost     bool // one of them could not record all requests
	Missing  []api.MissingRecord
}

// Callers returns who made the recorded requests that match, the most requests first, and whether
// there are more. The caller must not hold mu.
func (c *Service) Callers(ctx context.Context, ask order.RequestsAsk) (callers []order.RequestCaller, more bool, err error) {
	ask.Limit = 2 // the smallest page
	v, err := c.list(ctx, ask, false)
	if err != nil {
		return nil, false, err
	}
	return v.Callers, v.CallerCount > int64(len(v.Callers)), nil
}

// Count asks the gateways how many recorded requests match. It waits at most two seconds. The caller
// must not hold mu.
func (c *Service) Count(ctx context.Context, ask order.RequestsAsk) (v Counted, err error) {
	ask.Oldest, ask.Limit = true, 1
	live, missing := c.recording()
	if len(live) == 0 {
		return Counted{Missing: addGaps(missing, c.findDeparted(c.findPeriod(&ask), nil))}, nil
	}
	more, err := askAbout(ctx, c, requestsTime, order.SubjectRequests, &ask, live, ask.Start(), c.findPeriod(&ask), func(short *withoutCallers) answer {
		a := &short.Requests
		if a.Why == "" {
			v.Answered++
		}
		v.Total, v.Lost = v.Total+a.Total, v.Lost || a.Lost > 0
		return answer{a.Gateway, a.Why, a.Since, a.Deleted, a.Unlisted}
	})
	v.Missing = append(missing, more...)
	return v, err
}

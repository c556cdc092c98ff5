package traffic

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/order"
)

// SessionRecords is what gateways have recorded about agent sessions.
type SessionRecords struct {
	Totals   []order.SessionTotal    // one for each session and gateway
	Requests []order.RecordedRequest // the latest that called tools, newest first
	Count    int64                   // of such requests
	Missing  []api.MissingRecord
}

// SumSessions returns the totals of sessions, and at most limit of their requests. org may be empty.
// since is when the first of the sessions began, so that earlier gaps in the records are not reported.
func (c *Service) SumSessions(ctx context.Context, sessions order.SessionsAsk, org string, since time.Time, limit int) (*SessionRecords, error) {
	ask := &order.RequestsAsk{Sessions: &sessions, Org: org, Limit: limit}
	if limit > 1 { // Only a timeline reads files, because operators wait for the list before they stop an agent.
		ask.BudgetMS = defaultBudgetMS
	}
	records := &SessionRecords{}
	var all merged
	gaps, err := c.readRecords(ctx, recordQuery{ask: ask, since: since, isBrief: true}, func(a *order.Requests) {
		records.Totals = append(records.Totals, a.Sessions.Sessions...)
		all.add(a)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all.Requests, func(a, b order.RecordedRequest) int { return b.Place().Compare(a.Place()) })
	records.Requests = all.Requests[:min(len(all.Requests), limit)]
	records.Count = all.Total
	records.Missing = gaps
	return records, nil
}

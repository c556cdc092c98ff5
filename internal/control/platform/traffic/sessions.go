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

// SumSessions asks the gateways for the totals of sessions, and for at most limit of their requests. org may be empty.
// since is when the first of the sessions began, so that earlier gaps in the records are not reported.
func (c *Service) SumSessions(ctx context.Context, sessions order.SessionsAsk, org string, since time.Time, limit int) (*SessionRecords, error) {
	live, missing := c.recording()
	ask := &order.RequestsAsk{Sessions: &sessions, Org: org, Limit: limit}
	records := &SessionRecords{}
	var all merged
	add := func(a *order.Requests) answer {
		if a.Sessions == nil && a.Why == "" {
			return answer{gateway: a.Gateway, why: "the gateway runs an older version of Andon that does not record agent sessions"}
		}
		if a.Sessions != nil {
			records.Totals = append(records.Totals, a.Sessions.Sessions...)
		}
		a.Callers = nil
		return all.add(a)
	}
	gaps, err := askAbout(ctx, c, requestsTime, order.SubjectRequests, ask, live, since, period{since: since}, add)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all.Requests, func(a, b order.RecordedRequest) int { return b.Place().Compare(a.Place()) })
	records.Requests = all.Requests[:min(len(all.Requests), limit)]
	records.Count = all.Total
	records.Missing = append(missing, gaps...)
	slices.SortFunc(records.Missing, byGateway)
	return records, nil
}

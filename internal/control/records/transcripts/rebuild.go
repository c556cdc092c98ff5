package transcripts

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/order"
)

// RebuildRequests returns recorded requests in the order of their IDs, or an error unless all of them can be replayed.
// The caller must have called Authorize.
func (c *Service) RebuildRequests(ctx context.Context, op *state.Operator, ids []string) ([]order.RebuiltRequest, error) {
	requests, gaps := c.collectRebuilt(ctx, ids, c.FindHidden(op))
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	erasures := c.mapErasures()
	for i, r := range requests {
		switch {
		case r.ID == "":
			return nil, explainUnfound(ids[i], gaps)
		case isErased(&r, erasures):
			return nil, RefuseReplay(r.ID, "its end user was erased")
		case r.Why != "":
			return nil, RefuseReplay(r.ID, words.Shorten(r.Why, maxGapBytes))
		}
	}
	return requests, nil
}

// RefuseReplay returns the error for a request that cannot be replayed.
func RefuseReplay(id, why string) error {
	return api.BadField("from", "Request "+id+" cannot be replayed, because "+why+". Choose another request, or write the eval as a file.")
}

// collectRebuilt asks all recording gateways. A request that is hidden, or that none has, is the zero value in the result.
func (c *Service) collectRebuilt(ctx context.Context, ids []string, hidden Hidden) (requests []order.RebuiltRequest, gaps []api.MissingRecord) {
	recording, gaps := c.listGateways(time.Time{})
	requests = make([]order.RebuiltRequest, len(ids))
	var mu sync.Mutex
	visitGateways(recording, func(gateway string) {
		answer, gap := c.askGateway(ctx, gateway, order.TranscriptAsk{Rebuild: ids})
		if answer != nil && len(hidden) > 0 {
			answer.Rebuilt = slices.DeleteFunc(answer.Rebuilt, func(r order.RebuiltRequest) bool { return !c.isVisible(ctx, gateway, r.ID, hidden) })
		}
		mu.Lock()
		defer mu.Unlock()
		if answer == nil {
			gaps = append(gaps, gap)
			return
		}
		gaps = append(gaps, listGaps(gateway, answer)...)
		for _, r := range answer.Rebuilt {
			if i := slices.Index(ids, r.ID); i >= 0 {
				requests[i] = r
			}
		}
	})
	sortGaps(gaps)
	return requests, gaps
}

// isVisible reports whether a gateway confirms that a request belongs to a session that is not hidden.
func (c *Service) isVisible(ctx context.Context, gateway, request string, hidden Hidden) bool {
	answer, _ := c.askGateway(ctx, gateway, order.TranscriptAsk{Request: request})
	return answer != nil && len(answer.Steps) > 0 && !hidden.Has(answer.Steps[0].Org, answer.Steps[0].Session)
}

// explainUnfound says that a request was not found, and names the gaps in which it may be.
func explainUnfound(id string, gaps []api.MissingRecord) error {
	if len(gaps) == 0 {
		return api.BadField("from", describeUnfound("request "+id))
	}
	const maxNamed = 5
	var detail strings.Builder
	detail.WriteString("Request " + id + " was not found, but it may be in a gap of the transcripts.")
	for _, gap := range gaps[:min(len(gaps), maxNamed)] {
		detail.WriteString(" " + gap.DescribeTranscriptGap())
	}
	return api.BadField("from", detail.String())
}

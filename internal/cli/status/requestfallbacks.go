package status

import (
	"cmp"
	"context"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// printFallbacks says how many requests in a table of callers went to a fallback. The table counts those as served,
// so it would otherwise read as a list of who got the model or the version.
func (c *command) printFallbacks(ctx context.Context, request ops.Request[api.RequestList], l *api.RequestList, o *requestsOptions) {
	if !o.callers || o.answered || o.outcome != "" || o.model+o.version == "" || len(l.Requests) == 0 {
		return
	}
	count, err := c.countFallbacks(ctx, request, l)
	if err != nil {
		c.PrintWarning("The table may include requests that a fallback model served. Andon could not count them: %s", err)
		return
	}
	if count == 0 {
		return
	}
	c.Printf("%s\n", describeFallbacks(count, l.Total))
	c.PrintHint("To leave out what a fallback served, add: --model %s --answered", cmp.Or(o.model, l.Requests[0].Model))
}

// countFallbacks returns how many of a list's requests a fallback has served, on all pages.
func (c *command) countFallbacks(ctx context.Context, request ops.Request[api.RequestList], l *api.RequestList) (int64, error) {
	if l.Next == "" {
		isFallback := func(r order.RecordedRequest) bool { return r.Outcome == order.OutcomeFallback }
		return int64(slicesx.Count(l.Requests, isFallback)), nil
	}
	fallbacks, err := term.Fetch(ctx, c.Command, request.With("outcome", order.OutcomeFallback).With("limit", "1"))
	return min(fallbacks.Total, l.Total), err // More requests may have arrived since.
}

func describeFallbacks(count, total int64) string {
	return "A fallback model served " + words.Number(count) + " of " + words.Plural(total, "request") + ", instead of the model and version that the caller asked for."
}

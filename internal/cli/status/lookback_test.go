package status

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/ops"
	"andon/order"
)

func TestCountedPeriod_SaysWhenItIsLongerThanRequested(t *testing.T) {
	t.Parallel()
	since := time.Date(2026, 12, 4, 9, 58, 44, 0, time.UTC)
	until := since.Add(24 * time.Hour)
	const exact = "The period is from 2026-12-04 09:58:44 UTC to 2026-12-05 09:58:44 UTC."
	if got := describeCountedPeriod(&api.CustomerUsage{Since: since, Until: until}, since, until); got != exact {
		t.Errorf("got %q", got)
	}
	if got := describeCountedPeriod(&api.CustomerUsage{Since: since, Until: until}, time.Time{}, time.Time{}); got != exact {
		t.Errorf("without flags, got %q", got)
	}
	const longer = "The period is from 2026-12-04 09:58:44 UTC to 2026-12-05 09:58:59 UTC.\n" +
		"That period ends 15 s later than you asked for, because totals are kept by hour or by day."
	if got := describeCountedPeriod(&api.CustomerUsage{Since: since, Until: until.Add(15 * time.Second)}, since, until); got != longer {
		t.Errorf("got %q", got)
	}
}

func TestCountFallbacks_ReadsACompleteListWithoutAskingAgain(t *testing.T) {
	t.Parallel()
	list := &api.RequestList{Total: 3, Requests: []order.RecordedRequest{
		{Outcome: order.OutcomeFallback}, {Outcome: order.OutcomeServed}, {Outcome: order.OutcomeFallback},
	}}
	count, err := new(command).countFallbacks(t.Context(), ops.Call(ops.ListRequests), list)
	const want = "A fallback model served 2 of 3 requests, instead of the model and version that the caller asked for."
	if got := describeFallbacks(count, list.Total); got != want || err != nil {
		t.Errorf("got %q and %v", got, err)
	}
}

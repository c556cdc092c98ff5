package afteractions

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/records/usage"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/recovery/afteraction/draft"
)

func TestCompleteExposure_SaysHowExactItIs(t *testing.T) {
	start := time.Date(2027, 1, 4, 10, 30, 0, 0, time.UTC)
	end := start.Add(time.Hour)
	exact := filing.Exposure{From: start, Until: end, ByOrg: map[string]int64{"acme": 6}, HasGaps: true}
	totals := []usage.Total{{Org: "acme", Served: 6}, {Org: "globex", Served: 20}, {Org: "initech", Requests: 3}}
	killed := []api.MissingRecord{{Gateway: "gw-1", Kind: api.GapDeparted}}
	for want, table := range map[string]usage.Result{
		"26 requests from 2 organizations":          {Totals: totals, From: start, Until: end},
		"at most 26 requests from 2 organizations":  {Totals: totals, From: start.Add(-time.Minute), Until: end},
		"at least 26 requests from 2 organizations": {Totals: totals, From: start, Until: end, Gaps: killed},
		"6 requests from 1 organization":            {Totals: totals[:1], From: start, Until: end},
		"at least 6 requests from 1 organization":   {From: start, Until: end, CompleteSince: end},
	} {
		whole := completeExposure(exact, &table, nil)
		if got := draft.CountServed(whole.Sum([]string{"large"})); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

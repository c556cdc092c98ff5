package console

import (
	"fmt"
	"testing"
	"time"

	"andon/api"
)

func TestSpendChart_HasAGapOnlyForUnknownCosts(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	priced := api.UsageRow{At: start, Requests: 1, Cost: new(2.0)}
	failed := api.UsageRow{At: start.Add(time.Minute), Requests: 1, Failed: 1}
	unpriced := api.UsageRow{At: start.Add(2 * time.Minute), Requests: 1, Unpriced: 1}
	usage := &api.Usage{From: start, Until: start.Add(3 * time.Minute), Slot: 60, Total: priced, Rows: []api.UsageRow{priced, failed, unpriced}}
	got := fmt.Sprint(newUsageChart("spend", usage, nil).series[0].Values)
	if got != "[2 0 NaN]" {
		t.Errorf("the chart has %s, want [2 0 NaN]", got)
	}
}

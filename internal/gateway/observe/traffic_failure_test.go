package observe

import (
	"maps"
	"testing"
	"time"
)

func TestTraffic_SuccessesAfterAFailureHaveTheirOwnDate(t *testing.T) {
	t.Parallel()
	start := time.Unix(1000, 0)
	var totals trafficTotals
	call := &Call{Model: "large", Key: "k-1", Outcome: "served"}
	totals.addRequest(call, start)
	totals.noteFailure("small")
	totals.addRequest(call, start.Add(time.Second))
	totals.noteFailure("large")
	for range 3 {
		totals.addRequest(call, start.Add(4*time.Second))
	}
	counts := map[time.Duration]int64{}
	for _, s := range totals.takeSignals() {
		counts[s.at.Sub(start)] += s.Count
	}
	if !maps.Equal(counts, map[time.Duration]int64{0: 2, 4 * time.Second: 3}) {
		t.Errorf("the requests are dated %v", counts)
	}
}

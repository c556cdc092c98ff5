package hitbook

import (
	"fmt"
	"testing"
	"time"

	"andon/order"
)

// oneFilter knows the active correction c-1.
type oneFilter struct{}

func (oneFilter) Exists(id string) bool { return id == "c-1" }
func (oneFilter) HasEnded(string) bool  { return false }
func (oneFilter) ListUnended() []string { return []string{"c-1"} }

func TestBook_CountsEachRequestOnce(t *testing.T) {
	type report struct {
		boot           string
		calls, reviews int64
		isFinal        bool
	}
	for name, tc := range map[string]struct {
		reports        []report
		calls, reviews int64
		isLost         bool
	}{
		"a repeated heartbeat":    {[]report{{"a", 2, 3, false}, {"a", 2, 3, false}}, 2, 3, false},
		"a late heartbeat":        {[]report{{"a", 2, 3, true}, {"a", 1, 1, false}}, 2, 3, false},
		"a full heartbeat":        {[]report{{"a", 2, 3, false}, {"a", 0, 3, false}, {"a", 4, 3, false}}, 4, 3, false},
		"a restart with its disk": {[]report{{"a", 2, 3, true}, {"b", 0, 3, false}, {"b", 1, 4, false}}, 3, 4, false},
		"a new disk":              {[]report{{"a", 2, 3, true}, {"b", 0, 0, false}, {"b", 5, 4, false}}, 7, 7, false},
		"a crash":                 {[]report{{"a", 2, 3, false}, {"b", 0, 2, false}, {"b", 1, 3, false}}, 3, 4, true},
		"two with one name":       {[]report{{"a", 2, 0, false}, {"b", 1, 0, false}, {"a", 2, 0, false}}, 3, 0, true},
	} {
		var book Book
		for _, r := range tc.reports {
			hits := order.Hits{Calls: r.calls, Reviews: order.SessionReviews{Passed: r.reviews}, Rules: order.RuleCounts{{Rule: "rm", Calls: r.calls}}}
			book.Add(&order.Beat{Gateway: "pod-0", Boot: r.boot, IsFinal: r.isFinal, Hits: map[string]order.Hits{"c-1": hits}}, "", oneFilter{}, time.Now())
		}
		got := book.Totals["c-1"]
		if got.Enforced.Calls != tc.calls || got.Enforced.Rules[0].Calls != tc.calls || got.Reviews.Passed != tc.reviews || got.LostAt.IsZero() == tc.isLost {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestBook_ForgetsOldProcessesButNotTheirCounts(t *testing.T) {
	var book Book
	for i := range int64(3 * maxEnded) {
		beat := order.Beat{Gateway: fmt.Sprint("pod-", i), IsFinal: i > 0, Hits: map[string]order.Hits{"c-1": {Calls: 1}}}
		book.Add(&beat, "", oneFilter{}, time.Unix(i, 0))
	}
	if calls := book.Totals["c-1"].Enforced.Calls; calls != 3*maxEnded || len(book.Processes) > maxEnded+2 || book.Processes[0].Gateway != "pod-0" {
		t.Errorf("the book has %d requests and %d processes, beginning with %s", calls, len(book.Processes), book.Processes[0].Gateway)
	}
}

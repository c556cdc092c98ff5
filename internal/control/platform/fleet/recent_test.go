package fleet

import (
	"testing"

	"andon/api"
)

func TestDescribeRecentRequests_ShowsDeclinedResponsesBesideErrors(t *testing.T) {
	got := describeRecentRequests(&api.RecentRequests{Served: 9, Failed: 1, Refused: 2, Declined: 6})
	if want := "Last 5 minutes: 12 requests, 1 error, 6 declined by the model, 2 refused"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDescribeRecentRequests_NamesOnlyKnownSpend(t *testing.T) {
	for spend, ending := range map[float64]string{0: "", 0.004: ", under $0.01 spent", 1.256: ", $1.26 spent"} {
		got := describeRecentRequests(&api.RecentRequests{Served: 9, Failed: 1, Spend: spend})
		if want := "Last 5 minutes: 10 requests, 1 error" + ending; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

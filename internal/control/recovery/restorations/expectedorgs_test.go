package restorations

import (
	"strings"
	"testing"
)

func TestSortOrgsForStages(t *testing.T) {
	t.Parallel()
	requests := map[string]int64{"acme": 900, "globex": 50, "initech": 1}
	for needed, want := range map[float64]string{
		1:    "initech globex acme",
		20:   "globex acme",
		100:  "acme globex",
		1000: "initech globex acme",
	} {
		if got := strings.Join(sortOrgsForStages(requests, needed), " "); got != want {
			t.Errorf("If a stage needs %v requests, the order is %q, want %q.", needed, got, want)
		}
	}
}

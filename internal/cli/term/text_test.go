package term

import (
	"testing"

	"andon/internal/lib/words"
)

func TestNumbersForPeople(t *testing.T) {
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1204331: "1,204,331", -1000: "-1,000", -100: "-100"} {
		if got := words.Number(n); got != want {
			t.Errorf("%d: %s", n, got)
		}
	}
	for share, want := range map[float64]string{0: "0%", 1: "100%", 0.0001: "<0.1%", 0.9999: ">99.9%", 0.25: "25.0%"} {
		if got := Percent(share); got != want {
			t.Errorf("%v: %s", share, got)
		}
	}
}

package term

import (
	"testing"
)

func TestSmallSizesAreNotZero(t *testing.T) {
	t.Parallel()
	for n, want := range map[int64]string{1: "1 kB", 42_000: "42 kB", 1_500_000: "1.5 MB"} {
		if got := Size(n); got != want {
			t.Errorf("%d: %s", n, got)
		}
	}
}

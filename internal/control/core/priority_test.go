package core_test

import (
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/control/core"
)

func TestBackgroundWorkWaitsForCommandsButNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p core.Priority
		waits := func(want time.Duration, when string) {
			t.Helper()
			began := time.Now()
			if p.Yield(t.Context()); time.Since(began) != want {
				t.Errorf("%s: waited %v, want %v", when, time.Since(began), want)
			}
		}
		waits(0, "without a command")
		first, second := p.Begin(), p.Begin()
		first()
		waits(core.MostYield, "while one of two commands runs")
		second()
		waits(20*time.Millisecond, "while the order spreads")
		waits(0, "afterwards")
	})
}

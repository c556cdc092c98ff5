package core

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBackgroundWorkWaitsForCommandsButNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Priority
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
		waits(MostYield, "while one of two commands runs")
		second()
		waits(spreadTime, "while the order spreads")
		waits(0, "afterwards")
	})
}

package alerts

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckProgress_FindsOnlyAQueueThatStandsStill(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var e destination
		countAlarms := func(hasMoved bool) (alarms int) {
			for range 20 {
				e.hasMoved = hasMoved
				if e.checkProgress(time.Now()) {
					alarms++
				}
				time.Sleep(time.Minute)
			}
			return alarms
		}
		if got := countAlarms(true); got != 0 || !e.failing.IsZero() {
			t.Errorf("a queue that moves has caused %d alarms", got)
		}
		if got := countAlarms(false); got != 1 || e.failing.IsZero() {
			t.Errorf("a queue that stands still has caused %d alarms, and fails since %v", got, e.failing)
		}
	})
}

package watch

import (
	"testing"
	"time"

	"andon/internal/domain/recovery"
	"andon/recovery/stage"
)

func TestUnmet_HoldsAnOpenStage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		unmet        recovery.Unmet
		state, cause string
	}{
		{recovery.Unmet{ID: "ev-1", Failing: true, Failures: 1}, recovery.Paused, recovery.ByUnmet},
		{recovery.Unmet{ID: "d-1", Criterion: 1}, recovery.Paused, recovery.ByUnmet},
		{recovery.Unmet{ID: "ev-1"}, recovery.Running, ""}, // a missing result is no reason for an alert
	} {
		w := begin(t, stage.DefaultPass, stage.DefaultBreach)
		w.Unmet = []recovery.Unmet{c.unmet}
		for range 20 { // twice the soak time
			w.tick(time.Second)
		}
		w.is(c.state, 1, c.cause)
		if r := w.record(); r.Alerted != (c.state == recovery.Paused) {
			t.Errorf("%s: %+v", c.unmet, r)
		}
		w.Unmet = nil
		w.restart()
		for i := 0; i < 15 && w.record().Step() == 1; i++ {
			w.tick(time.Second)
		}
		w.is(recovery.Running, 2)
	}
}

package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

const watchdogAlert = `{"status":"firing","labels":{"alertname":"Watchdog","severity":"none"},"startsAt":"2029-12-01T08:00:00Z","fingerprint":"57"}`

// sendWatchdog sends the same alert n times, as Alertmanager repeats it.
func (w *world) sendWatchdog(n int) {
	w.t.Helper()
	w.ok(200, "POST", "/signals/alertmanager", `{"groupKey":"g","alerts":[`+strings.Repeat(watchdogAlert+",", n-1)+watchdogAlert+`]}`, nil)
}

func watchdogTrigger(absent bool, count int64) func(*plan.Trigger) {
	return func(t *plan.Trigger) {
		t.Signal, t.Where = "alert.firing", map[string]string{"alertname": "Watchdog"}
		t.Absent, t.Count, t.Per, t.StopGap = absent, count, "", false
	}
}

func TestAbsence_RepeatedAlertIsPresent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		// The ledger takes the first repetitions of a case, and the signal log takes the others.
		for _, first := range []int{1, triage.EntriesPerCase + 1} {
			w := triggerWorld(t, watchdogTrigger(true, 1))
			w.sendWatchdog(first)
			for i := range 8 {
				if w.clock.advance(40 * time.Minute); w.triggers().Fired != 0 {
					t.Fatalf("it fired before repetition %d: %s", first+i, jsonText(w.triggers()))
				}
				if w.sendWatchdog(1); i == 3 {
					w.restart()
					w.triggers() // Count before the clock moves, or the next 40 minutes are excused as downtime.
				}
			}
			w.clock.advance(61 * time.Minute)
			if v := w.triggers(); v.Fired != 1 || v.State != api.TriggerReached {
				t.Errorf("after the repetitions have stopped: %s", jsonText(v))
			}
		}
	})
}

func TestThreshold_RepetitionsCountOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, watchdogTrigger(false, 2))
		w.ok(200, "POST", "/signals/alertmanager", `{"alerts":[`+strings.Replace(watchdogAlert, "2029-12-01T08", "2030-01-01T00", 1)+`]}`, nil)
		w.ok(200, "POST", "/signals/alertmanager", `{"alerts":[`+strings.Replace(watchdogAlert, "2029-12-01T08", "2030-01-01T00", 1)+`]}`, nil)
		if v := w.triggers(); v.Fired != 0 {
			t.Errorf("%s", jsonText(v))
		}
	})
}

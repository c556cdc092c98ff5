package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

func TestModeChanges_DuringAnOutageAreRecordedOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.correct(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
		f.settled()
		f.stopControl()
		restart := func(mode string, want int) {
			t.Helper()
			f.stopGateway("gw-1")
			f.mode = mode
			f.startGateway("gw-1")
			if got := f.call("gw-1", f.key, "sim-large"); got != want {
				t.Fatalf("in %s mode, the status is %d", mode, got)
			}
		}
		restart(order.ModeObserve, 200)
		restart(order.ModeEnforce, 503)
		file := filepath.Join(f.folders["gw-1"], "gateway", "gw-1", "modes.json")
		unrecorded, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		awaitRecorded := func() {
			t.Helper()
			testx.WaitFor(t, "the gateway knows that its changes are recorded", func() bool {
				stored, _ := os.ReadFile(file)
				return !strings.Contains(string(stored), order.ModeObserve)
			})
		}
		f.startControl()
		awaitRecorded()

		// A gateway that crashes before it stores the confirmation reports the same changes again.
		f.stopGateway("gw-1")
		if err := os.WriteFile(file, unrecorded, 0o600); err != nil {
			t.Fatal(err)
		}
		f.startGateway("gw-1")
		awaitRecorded()

		c := f.control.control
		var changes []entry.ModeBody
		var alerts []state.Alert
		err = c.Cfg.Log.Read(t.Context(), 0, c.Cfg.Log.Size(), func(e ledger.Entry) error {
			if e.Type != entry.TypeModeChanged {
				return nil
			}
			c.View(func(s *state.State) { alerts = append(alerts, s.Alerts(e)...) })
			change, err := api.Read[entry.ModeBody](e.Body)
			changes = append(changes, change)
			return err
		})
		if err != nil || len(changes) != 2 || changes[0].Mode != order.ModeObserve || changes[1].Mode != order.ModeEnforce || len(alerts) != 2 {
			t.Fatalf("the changes are %+v, with the alerts %+v (%v)", changes, alerts, err)
		}
		c.View(func(s *state.State) {
			if len(s.Limited) != 1 || !s.Limited[0].Observes || !s.Limited[0].From.Before(s.Limited[0].Until) {
				t.Errorf("filings would not name the time in observe mode: %+v", s.Limited)
			}
		})
	})
}

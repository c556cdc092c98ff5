package control

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
	"andon/ledger"
)

// newOutsideMonitor returns a monitor with the settings for a heartbeat every ten seconds.
func newOutsideMonitor(t *testing.T) *received {
	r := newReceived(t, "monitor")
	r.Kind = api.AlertHeartbeat
	r.URL = r.server.URL + sink.HeartbeatPath + "?check=private-id"
	r.Secret = ""
	r.Every = correction.Duration(10 * time.Second)
	return r
}

// expectBeats lets a minute pass, and counts all requests of that time.
func (r *received) expectBeats(t *testing.T, want int, situation string) {
	t.Helper()
	time.Sleep(time.Millisecond) // No beat is due at the edge of the minute.
	before := len(r.Requests())
	time.Sleep(time.Minute)
	if got := len(r.Requests()) - before; got != want {
		t.Errorf("%s, the monitor got %d requests in a minute instead of %d", situation, got, want)
	}
}

func TestOutsideMonitor_GetsNothingButBeats(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		monitor := newOutsideMonitor(t)
		w.ok(201, "POST", "/alerts", jsonText(api.NewAlertEndpoint{Name: "monitor", Kind: api.AlertHeartbeat, Secret: monitor.URL}), nil)
		w.create(stopLarge)
		w.receiveSignals(1, dropSignal("run-17"))
		monitor.expectBeats(t, 1, "by default")
		view := w.endpoint("monitor")
		if view.Every.String() != "1m" || view.Last == nil || strings.Contains(jsonText(view), "private-id") {
			t.Errorf("the API shows %s", jsonText(view))
		}
		w.ok(200, "DELETE", "/alerts/monitor", "", nil)
		monitor.expectBeats(t, 0, "after the deletion")
		if got := monitor.Requests(); len(got) != 2 || !strings.HasPrefix(string(got[0].Payload), `{"type":"heartbeat","timestamp":`) {
			t.Errorf("instead of a test and one beat, the monitor got %s", jsonText(got))
		}
	})
}

func TestOutsideMonitor_MissedBeatsAreNotQueued(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		monitor := newOutsideMonitor(t)
		w.ok(201, "POST", "/alerts", jsonText(api.NewAlertEndpoint{Name: "monitor", Kind: api.AlertHeartbeat, URL: monitor.URL, Every: monitor.Every}), nil)
		w.stop()
		monitor.expectBeats(t, 0, "while Andon is down")
		w.start()
		for _, status := range []int{503, 410, 200} {
			must(t, monitor.Answer(sink.Answer{Status: status}))
			monitor.expectBeats(t, 6, "after a restart")
			view := w.endpoint("monitor")
			if (view.State == "failing") != (status != 200) || view.Waiting > 0 {
				t.Errorf("after status %d, the API shows %s", status, jsonText(view))
			}
		}
	})
}

func TestOutsideMonitor_HearsOnlyALeaderThatCanWrite(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var isDeposed atomic.Bool
		monitor := newOutsideMonitor(t)
		w := newWorld(t, func(c *core.Config) {
			c.Alerts = []controlconfig.AlertEndpoint{monitor.AlertEndpoint}
			c.Leading = func() bool { return !isDeposed.Load() }
		})
		monitor.expectBeats(t, 6, "while all is well")
		isDeposed.Store(true)
		monitor.expectBeats(t, 0, "without the lead")
		isDeposed.Store(false)

		w.log.set(ledger.ErrFull)
		w.do("POST", "/api/v1/corrections", stopLarge, nil)
		monitor.expectBeats(t, 0, "with a full disk")
		var test api.AlertTest
		w.ok(200, "POST", "/alerts/monitor/test", "", &test)
		if test.Delivered {
			t.Error("a test hid the full disk from the monitor")
		}
		w.log.set(nil)
		w.create(stopLarge)
		monitor.expectBeats(t, 6, "after the repair")

		_, err := w.c.Execute(t.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
			monitor.expectBeats(t, 0, "while a command hangs")
			return nil, nil
		})
		must(t, err)
	})
}

func TestOutsideMonitor_RefusesSettingsThatDoNotApply(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		monitor := newOutsideMonitor(t)
		for _, settings := range []string{
			`"kind":"heartbeat","every":"999ms"`,
			`"kind":"heartbeat","events":["case"]`,
			`"kind":"heartbeat","details":true`,
			`"kind":"heartbeat","secret":"another"`,
			`"kind":"slack","every":"1m"`,
		} {
			w.bad(422, "invalid_field", "POST", "/alerts", `{"name":"monitor","url":"`+monitor.URL+`",`+settings+`}`)
		}
	})
}

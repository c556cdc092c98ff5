package control

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

// reportRecovery reports that sim-large serves requests, and waits for the end of its outage.
func (w *world) reportRecovery(batch uint64) {
	w.t.Helper()
	served := map[string]string{"outcome": "served"}
	w.receiveSignals(batch, order.GatewaySignal{Type: "traffic.calls", Source: "traffic", Model: "sim-large", Count: 10, Data: served})
	w.awaitOutage("sim-large", false)
}

func (w *world) awaitCaseStatus(id, status string) (k api.TriageCase) {
	w.t.Helper()
	testx.WaitFor(w.t, "case "+id+" is "+status, func() bool {
		k = api.TriageCase{}
		w.ok(200, "GET", "/cases/"+id, "", &k)
		return k.Status == status
	})
	return k
}

// expectCaseAlerts compares all alerts about cases with texts such as "t-1" and "t-1 over".
func (w *world) expectCaseAlerts(want ...string) {
	w.t.Helper()
	var entries []ledger.Entry
	size := core.Read(w.c.Core, func(s *state.State) uint64 { return s.Size })
	must(w.t, w.c.Cfg.Log.Read(w.t.Context(), 0, size, func(e ledger.Entry) error {
		e.Body = slices.Clone(e.Body)
		entries = append(entries, e)
		return nil
	}))
	var got []string
	for _, e := range entries {
		for _, alert := range core.Read(w.c.Core, func(s *state.State) []state.Alert { return s.Alerts(e) }) {
			switch {
			case alert.Event != alertevent.Case:
			case alert.Over:
				got = append(got, alert.Key+" over")
			default:
				got = append(got, alert.Key)
			}
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the alerts are %q, want %q", got, want)
	}
}

func newOutageWorld(t *testing.T) *world {
	w := logWorld(t)
	w.reportFailures("gw-1", 1, "sim-large", 30, unavailable)
	w.awaitOutage("sim-large", true)
	return w
}

func TestOutageCase_ClosesAndReopens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newOutageWorld(t)
		w.reportRecovery(2)
		if k := w.awaitCaseStatus("t-1", "closed"); k.Closing != "no_action" || k.Step != nil {
			t.Error(jsonText(k))
		}
		w.restart()
		w.clock.advance(14 * time.Minute)
		w.reportFailures("gw-1", 3, "sim-large", 30, unavailable)
		w.awaitOutage("sim-large", true)
		w.awaitCaseStatus("t-1", "new")
		w.reportRecovery(4)
		w.awaitCaseStatus("t-1", "closed")

		var k api.TriageCase
		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"true_positive"}`, &k)
		if k.Closing != "true_positive" {
			t.Errorf("the operator's verdict is lost: %s", jsonText(k))
		}
		w.expectCaseAlerts("t-1", "t-1 over", "t-1", "t-1 over")
	})
}

func TestOutageCase_ALaterOutageHasItsOwn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newOutageWorld(t)
		w.reportRecovery(2)
		w.awaitCaseStatus("t-1", "closed")
		w.clock.advance(16 * time.Minute)
		w.reportFailures("gw-1", 3, "sim-large", 30, unavailable)
		w.awaitOutage("sim-large", true)
		w.expectCaseAlerts("t-1", "t-1 over", "t-2")

		w.ok(201, "POST", "/incidents", `{"title":"for the postmortem","cases":["t-1"]}`, nil)
		if k := w.awaitCaseStatus("t-1", "promoted"); k.Closing != "" {
			t.Error(jsonText(k))
		}
	})
}

func TestOutageCase_StaysOpen(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*world){
		"no request shows a recovery": func(w *world) {
			w.clock.advance(61 * time.Minute)
			w.awaitOutage("sim-large", false)
		},
		"the model is still failed over": func(w *world) {
			w.ok(201, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"outage"}`, nil)
			w.reportRecovery(2)
		},
		"an operator has reopened it": func(w *world) {
			w.reportRecovery(2)
			w.awaitCaseStatus("t-1", "closed")
			w.ok(200, "POST", "/cases/t-1/reopen", `{"reason":"ask the provider why"}`, nil)
		},
		"it is about something else too": func(w *world) {
			w.ok(201, "POST", "/signals", `{"type":"report.customer","source":"desk","title":"Wrong answers"}`, nil)
			w.ok(200, "POST", "/cases/t-1/signals", `{"signals":["s-2"]}`, nil)
			w.reportRecovery(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := newOutageWorld(t)
				prepare(w)
				// Each round checks sim-large before sim-small, so this proves that the case had its chance to close.
				w.reportFailures("gw-2", 1, "sim-small", 30, unavailable)
				w.awaitOutage("sim-small", true)
				var k api.TriageCase
				w.ok(200, "GET", "/cases/t-1", "", &k)
				if !k.IsOpen() {
					t.Error(jsonText(k))
				}
			})
		})
	}
}

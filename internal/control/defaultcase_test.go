package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

func (w *world) receiveSignals(batch uint64, signals ...order.GatewaySignal) {
	w.t.Helper()
	must(w.t, w.c.signals.Receive(&order.SignalBatch{Gateway: "gw-1", Boot: "b", Number: batch, Signals: signals}))
}

// awaitDefaultCase waits for the case with an ID, and checks its explanation and its next step.
func (w *world) awaitDefaultCase(id, text, command string) (k api.TriageCase) {
	w.t.Helper()
	testx.WaitFor(w.t, "case "+id+" is open", func() bool {
		return core.Read(w.c.Core, func(s *state.State) bool {
			return s.Book().Case(id) != nil
		})
	})
	var s api.Signal
	w.ok(200, "GET", "/cases/"+id, "", &k)
	w.ok(200, "GET", "/signals/"+k.LastSignal, "", &s)
	if k.Key.DescribeOrigin() != "Andon's built-in checks" || k.Severity != "SEV-4" || k.Incident != "" || k.Step.Action.Command() != command || !strings.Contains(s.Text, text) || len(s.Subject.Users) > 0 {
		w.t.Errorf("%s\n%s", jsonText(k), jsonText(s))
	}
	return k
}

func (w *world) awaitStoredFile(name string) {
	w.t.Helper()
	testx.WaitFor(w.t, name+" is stored", func() bool { _, err := w.c.Cfg.Store.Read(name); return err == nil })
}

var secretSignal = order.GatewaySignal{Type: "monitor.flagged", Source: "monitor:secrets", Count: 1, Org: "acme", Key: "k-1", User: "~0123456789abcdef", Request: "r-1", Data: map[string]string{"category": "aws"}}

func TestDefaultCases(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) {
			t.Signal, t.StopGap, t.Where = "monitor.flagged", false, map[string]string{"org": "globex"}
		})
		counted, other := secretSignal, secretSignal
		counted.Org, counted.Key, other.Source = "globex", "k-2", "monitor:toxicity"
		w.receiveSignals(1, counted, other, secretSignal, secretSignal,
			order.GatewaySignal{Type: "traffic.campaign", Source: "traffic", Org: strings.Repeat("odd\n", 99), Request: "r-2", Data: map[string]string{"callers": "10"}},
			order.GatewaySignal{Type: "model.changed", Source: "configuration", Model: "sim-large", Data: map[string]string{"from": "v1", "to": "v2"}})
		if k := w.awaitDefaultCase("t-1", "(aws)", "andon requests list r-1"); k.Count != 2 {
			t.Errorf("the case has %d signals, want 2", k.Count)
		}
		w.awaitDefaultCase("t-2", "10 callers", "andon requests related r-2")
		w.awaitDefaultCase("t-3", "from v1 to v2", "andon changes --model sim-large")
		if ids, _ := w.signalIDs("type=monitor.flagged"); len(ids) != 4 {
			t.Errorf("four signals are listed as %v", ids)
		}
		w.clock.advance(time.Minute)
		var test api.TriggerTest
		if w.ok(200, "GET", "/triggers/key-hits-filters/test", "", &test); test.Signals != 4 {
			t.Errorf("a trigger counts four signals as %d", test.Signals)
		}
	})
}

func TestDefaultCases_Off(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.NoDefaultCases = true })
		w.receiveSignals(1, secretSignal)
		w.awaitStoredFile("signals/default-cases.json")
		w.ok(200, "GET", "/signals/g-1", "", nil)
		w.ok(404, "GET", "/cases/t-1", "", nil)
	})
}

func TestDefaultCases_UsageSurvivesRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		calls := func(key string, n int64, age time.Duration) order.GatewaySignal {
			return order.GatewaySignal{Type: "traffic.calls", Source: "traffic", Org: "acme", Key: key, Count: n, Age: age.Milliseconds()}
		}
		history := []order.GatewaySignal{calls("k-1", 400, 0)}
		for hour := range time.Duration(72) {
			history = append(history, calls("k-1", 200, (hour+1)*time.Hour))
		}
		w.receiveSignals(1, history...)
		w.clock.advance(5 * time.Minute)
		w.awaitStoredFile("signals/usage-baselines-1")
		w.receiveSignals(2, calls("k-1", 400, 0))
		w.stop()
		w.start()
		w.receiveSignals(3, calls("k-1", 400, 0))
		w.clock.advance(5 * time.Minute)
		w.awaitDefaultCase("t-1", "1,200 requests in 10 minutes, against a baseline of 200", "andon requests list k-1")
		w.stop()
		w.start()
		w.receiveSignals(4, calls("k-1", 2000, 0), calls("k-2", 2000, 0))
		w.clock.advance(10 * time.Minute)
		w.awaitDefaultCase("t-2", "2,000 requests", "andon requests list k-2")
		if ids, _ := w.signalIDs("type=traffic.unusual"); len(ids) != 2 {
			t.Errorf("signals %v, want one for each key", ids)
		}
	})
}

func TestDefaultCaseStartsFromItsRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		asks := make(chan order.TraitsAsk, 16)
		hear(g, order.SubjectTraits, func(q *order.TraitsAsk) *order.Traits {
			asks <- *q
			return &order.Traits{Gateway: g.name}
		})
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Knows: &order.Knows{}})
		w.receiveSignals(1, order.GatewaySignal{Type: "traffic.campaign", Source: "traffic", Key: "k-1", Request: "r-1", Data: map[string]string{"callers": "10"}})
		w.awaitDefaultCase("t-1", "10 callers", "andon requests related r-1")
		w.do("POST", apiRoot+"/requests/like", `{"like":"t-1"}`, nil)
		if len(asks) == 0 {
			t.Fatal("the gateway was not asked")
		}
		for len(asks) > 0 { // The case's advice asks too.
			if q := <-asks; len(q.Requests) != 1 || len(q.Callers) != 0 {
				t.Errorf("the search starts from %+v", q)
			}
		}
	})
}

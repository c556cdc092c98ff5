package control

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const startCheck = `{"url":"http://localhost:4000/v1"}`

// serveCheckModel makes a gateway report the model of conformance checks.
func (g *gate) serveCheckModel() {
	g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head,
		Models: []string{conformance.Model}, Knows: &order.Knows{}})
}

func allTestsPassed() string {
	outcome := api.ConformanceOutcome{Tests: conformance.Tests()}
	for i := range outcome.Tests {
		outcome.Tests[i].Passed = true
	}
	return string(core.Body(outcome))
}

// awaitAbortedCheck waits until the first drill is aborted, and asserts that it has left no stop and no level.
func (w *world) awaitAbortedCheck() {
	w.t.Helper()
	var d api.Drill
	for deadline := time.Now().Add(30 * time.Second); d.State != drill.Aborted; time.Sleep(10 * time.Millisecond) {
		if w.ok(200, "GET", "/drills/dr-1", "", &d); time.Now().After(deadline) {
			w.t.Fatalf("%+v", d)
		}
	}
	w.c.View(func(s *state.State) {
		if active, last := fleet.Full(s).Corrections, s.Drills.LastCheck("gw-1"); len(active) > 0 || last != nil {
			w.t.Errorf("corrections %v, last check %+v", active, last)
		}
	})
}

func TestConformanceCheck_LevelAppliesToGatewaysThatRecordedTheRun(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.bad(409, "drill_refused", "POST", "/conformance-checks", startCheck) // No gateway has the model yet.
		for name, reply := range map[string]order.Requests{"gw-1": {Total: 9}, "gw-2": {}, "gw-3": {Why: "recording is off"}} {
			g := w.gate(name, true)
			g.recorder(func(q *order.RequestsAsk) *order.Requests {
				if reply.Gateway = name; q.Correction != "dr-1-stop" {
					t.Errorf("%+v", q)
				}
				return &reply
			}, noTraffic)
			g.serveCheckModel()
		}
		var result api.ConformanceResult
		w.ok(201, "POST", "/conformance-checks", startCheck, nil)
		w.ok(200, "POST", "/conformance-checks/dr-1/lift", "", nil)
		w.ok(200, "POST", "/conformance-checks/dr-1/result", allTestsPassed(), &result)
		if !slices.Equal(result.Gateways, []string{"gw-1"}) || len(result.Missing) != 1 || result.Missing[0].Gateway != "gw-3" {
			t.Errorf("%+v", result)
		}
		w.restart()
		w.c.View(func(s *state.State) {
			if last := s.Drills.LastCheck("gw-1"); last == nil || last.Level != 3 || last.URL != "http://localhost:4000/v1" || s.Drills.LastCheck("gw-2") != nil {
				t.Errorf("%+v", last)
			}
		})
	})
}

func TestConformanceCheck_IsAbortedWithoutAResultEvenAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var ahead atomic.Int64
		w := newWorld(t, func(c *core.Config) {
			c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		})
		w.gate("gw-1", true).serveCheckModel()
		w.ok(201, "POST", "/conformance-checks", startCheck, nil)
		w.restart()
		ahead.Store(int64(31 * time.Second))
		w.bad(409, "drill_refused", "POST", "/conformance-checks/dr-1/lift", "")
		w.awaitAbortedCheck()
	})
}

func TestConformanceCheck_IsAbortedIfAGatewayDoesNotGetTheStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Lease = time.Minute })
		w.gate("gw-1", false).serveCheckModel()
		w.bad(504, "not_answered", "POST", "/conformance-checks", startCheck)
		w.awaitAbortedCheck()
	})
}

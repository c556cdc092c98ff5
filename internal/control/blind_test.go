package control

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// needsAttention reports whether an item of the overview says a text.
func (w *world) needsAttention(text string) bool {
	w.t.Helper()
	var o api.Overview
	w.ok(200, "GET", "/overview", "", &o)
	return slices.ContainsFunc(o.Waiting, func(item api.WaitingItem) bool { return strings.Contains(item.Says, text) })
}

// answerWith makes a gateway give the same answer to every question on a subject.
func (g *gate) answerWith(subject string, answer any) {
	g.w.t.Helper()
	_, err := g.bus.Subscribe(subject, func(m bus.Msg) { m.Respond(core.Body(answer)) })
	must(g.w.t, err)
	must(g.w.t, g.bus.Flush(g.w.t.Context()))
}

func TestOverview_ListsAMonitorWhileItsClassifierFails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		for _, monitor := range []order.Monitor{
			{Name: "guard", Scored: 50},
			{Name: "guard", Scored: 50, Failed: 3, Error: "connection refused"},
			{Name: "guard", Scored: 51, Failed: 3},
		} {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Monitors: []order.Monitor{monitor}})
			isListed := w.needsAttention("Monitor guard cannot flag anything on gw-1")
			if isListed != (monitor.Error != "") {
				t.Errorf("%+v is listed: %t", monitor, isListed)
			}
			if seen := w.c.readiness.Observe(t.Context()).Watchers; len(seen) != 1 || (seen[0].Trouble != "") != isListed {
				t.Errorf("with %+v, the plan check sees %+v", monitor, seen)
			}
		}
	})
}

// unwritableStore fails every write while isBroken is set.
type unwritableStore struct {
	store.Store
	isBroken atomic.Bool
}

var errUnwritable = errors.New("input/output error")

func (s *unwritableStore) Append(name string, data []byte) (int64, error) {
	if s.isBroken.Load() {
		return 0, errUnwritable
	}
	return s.Store.Append(name, data)
}

func (s *unwritableStore) Write(name string, data []byte) error {
	if s.isBroken.Load() {
		return errUnwritable
	}
	return s.Store.Write(name, data)
}

func TestOverview_SaysWhileSignalsCannotBeStored(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		files := &unwritableStore{}
		w := newWorld(t, func(c *core.Config) {
			files.Store = c.Store
			c.Store = files
		})
		g := w.gate("gw-1", true)
		const fault = "Signals cannot be stored"
		for episode := range uint64(2) {
			batch := core.Body(order.SignalBatch{Gateway: g.name, Boot: "b-1", Number: episode + 1,
				Signals: []order.GatewaySignal{{Type: "filter.matched", Source: "filter:c-1", Count: 1}}})
			for _, isBroken := range []bool{true, false} {
				files.isBroken.Store(isBroken)
				g.bus.Publish(order.SubjectSignals, batch)
				w.eventually(func() bool { return w.needsAttention(fault) == isBroken })
			}
		}
		if n := strings.Count(w.logs.String(), "ALARM: signals cannot be stored"); n != 2 {
			t.Errorf("two failures raised %d alarms", n)
		}
	})
}

// disconnectOne connects two gateways that give an answer, and returns a function that lets the lease of gw-2 run out.
func disconnectOne(w *world, subject string, answer func(gateway string) any) (disconnect func()) {
	first := w.gate("gw-1", true)
	second := w.gate("gw-2", true)
	first.answerWith(subject, answer(first.name))
	second.answerWith(subject, answer(second.name))
	return func() {
		second.bus.Close()
		w.clock.advance(time.Minute)
		first.beat()
	}
}

func TestPreview_ADisconnectedGatewayMakesZeroUnknown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		disconnect := disconnectOne(w, order.SubjectLive, func(gateway string) any {
			return order.Preview{Gateway: gateway, Recorded: 100}
		})
		var before, after api.Preview
		w.ok(200, "POST", "/corrections/preview", stopLarge, &before)
		if !before.Known(before.Requests) || *before.Requests != 0 {
			t.Fatalf("with both gateways: %s", jsonText(before))
		}
		disconnect()
		w.ok(200, "POST", "/corrections/preview", stopLarge, &after)
		if after.Coverage.Answered != 1 || after.Known(after.Requests) || !strings.Contains(jsonText(after.Unknown), "gw-2") {
			t.Errorf("without gw-2: %s", jsonText(after))
		}
	})
}

func TestJobs_NameDisconnectedGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		disconnect := disconnectOne(w, order.SubjectWorks, func(gateway string) any {
			return order.WorksAnswer{Gateway: gateway}
		})
		var before, after api.WorkList
		w.ok(200, "GET", "/works", "", &before)
		disconnect()
		w.ok(200, "GET", "/works", "", &after)
		if len(before.Disconnected) != 0 || !slices.Equal(after.Disconnected, []string{"gw-2"}) {
			t.Errorf("before: %+v, after: %+v", before, after)
		}
	})
}

func TestAgents_AnEmptyListNamesDisconnectedGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		w.gate("gw-1", true)
		for _, isDisconnected := range []bool{false, true} {
			var list api.AgentList
			w.ok(200, "GET", "/agents", "", &list)
			if strings.Contains(jsonText(list.Unknown), "disconnected: gw-1") != isDisconnected {
				t.Errorf("disconnected %t: %s", isDisconnected, jsonText(list))
			}
			w.clock.advance(time.Minute)
		}
	})
}

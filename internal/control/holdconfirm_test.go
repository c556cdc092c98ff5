package control

import (
	"encoding/json/v2"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

const holdFilter = `"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["drop table"],"action":"hold"}},"scope":{"all":true},"reason":"r"`

// holdingGate is a gateway that reports holds, and confirms only what a test tells it to.
type holdingGate struct {
	*gate
	releases chan order.Release
}

func (w *world) startHoldingGate() *holdingGate {
	g := &holdingGate{w.gate("gw-1", true), make(chan order.Release, 1000)}
	_, err := g.bus.Subscribe(order.SubjectRelease, func(m bus.Msg) {
		if r, err := order.OpenRelease(m.Data, order.Trust{Control: []order.PublicKey{w.signer.Public()}}); err == nil {
			g.releases <- r
		}
	})
	must(w.t, err)
	g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Models: []string{"sim-large", "sim-small"}, Version: "test"})
	return g
}

func (g *holdingGate) report(h order.Hold) {
	data, err := json.Marshal(h)
	must(g.w.t, err)
	must(g.w.t, g.bus.Publish(order.SubjectHold, data))
}

// hold reports a held tool call, and waits until the control plane knows it.
func (g *holdingGate) hold(request, filter string) order.Hold {
	now := time.Now()
	h := order.Hold{ID: "h-" + request, Gateway: g.name, RequestID: request, Correction: filter, Direction: "output", Since: now, Until: now.Add(time.Hour),
		Model: "sim-large", Tool: "db", Excerpt: "db DROP TABLE herons", Arguments: "DROP TABLE herons"}
	g.report(h)
	g.w.eventually(func() bool { return g.w.said(g.w.token, "/holds/"+h.ID, new(api.HoldStatus)) == 200 })
	return h
}

func (g *holdingGate) end(h order.Hold, outcome string) {
	h.Until, h.Outcome = h.Since, outcome
	g.report(h)
}

// expectRelease waits for the next decision on a hold.
func (g *holdingGate) expectRelease(h order.Hold, let bool) {
	g.w.t.Helper()
	for {
		select {
		case r := <-g.releases:
			if r.Hold != h.ID {
				continue
			}
			if r.Let != let {
				g.w.t.Fatalf("the gateway got %+v", r)
			}
			return
		case <-time.After(30 * time.Second):
			g.w.t.Fatalf("the gateway got no decision on %s", h.ID)
		}
	}
}

func (w *world) holdStatus(h order.Hold) (v api.HoldStatus) {
	w.t.Helper()
	w.ok(200, "GET", "/holds/"+h.ID, "", &v)
	return v
}

// awaitHoldEnded waits for the entry about the end of a hold, and returns its alerts.
func (w *world) awaitHoldEnded(h order.Hold, outcome string) (alerts []state.Alert) {
	w.t.Helper()
	var found *ledger.Entry
	w.eventually(func() bool {
		must(w.t, w.log.Read(w.t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if b, _ := api.Read[entry.HoldEndedBody](e.Body); e.Type == entry.TypeHoldEnded && b.ID == h.ID && b.Outcome == outcome {
				found = &e
			}
			return nil
		}))
		return found != nil
	})
	w.c.View(func(s *state.State) { alerts = s.Alerts(*found) })
	return alerts
}

func TestHolds_DecisionIsRepeatedByTheNextLeader(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.startHoldingGate()
		h := g.hold("r-1", w.create(`{`+holdFilter+`}`).ID)
		w.ok(204, "POST", "/holds/"+h.ID+"/reject", `{"reason":"r"}`, nil)
		g.expectRelease(h, false)
		w.restart()
		for len(g.releases) > 0 {
			<-g.releases
		}
		g.expectRelease(h, false)
		g.expectRelease(h, false)
		g.report(h)
		var list api.HoldList
		w.ok(200, "GET", "/holds", "", &list)
		if len(list.Holds) != 0 || len(list.Unconfirmed) != 1 || !w.holdStatus(h).IsUnconfirmed() {
			t.Fatalf("%+v", list)
		}
		w.bad(404, "not_found", "POST", "/holds/"+h.ID+"/release", `{"reason":"r"}`)
		g.end(h, order.HoldRejected)
		w.awaitHoldEnded(h, order.HoldRejected)
		w.restart()
		var request api.Request
		w.ok(200, "GET", "/requests/r-1", "", &request)
		if len(request.Holds) != 1 || !request.Holds[0].IsConfirmed() || request.Holds[0].DecidedBy != "ann" {
			t.Errorf("%+v", request)
		}
	})
}

func TestHolds_EndWithoutADecisionClosesTheAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.startHoldingGate()
		h := g.hold("r-1", w.create(`{`+holdFilter+`}`).ID)
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeHoldAlert)) == 1 })
		g.end(h, order.HoldTimedOut)
		alerts := w.awaitHoldEnded(h, order.HoldTimedOut)
		if len(alerts) != 1 || !alerts[0].Over || alerts[0].Event != alertevent.Hold || alerts[0].Key != h.ID {
			t.Errorf("%+v", alerts)
		}
	})
}

func TestHolds_DecisionForAKilledGatewayIsNeverConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		g := w.startHoldingGate()
		h := g.hold("r-1", w.create(`{`+holdFilter+`}`).ID)
		w.ok(204, "POST", "/holds/"+h.ID+"/release", `{"reason":"r"}`, nil)
		w.clock.advance(61 * time.Minute)
		w.awaitHoldEnded(h, order.HoldUnknown)
		if v := w.holdStatus(h); v.IsConfirmed() || v.IsUnconfirmed() {
			t.Errorf("%+v", v)
		}
	})
}

func TestHolds_LiftAllowsOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.startHoldingGate()
		for i, c := range []struct {
			members       string
			first, second bool
		}{{``, false, false}, {`,"release_held":true`, true, true}, {`,"release_held":true,"held":["h-r-c1"]`, true, false}, {`,"release_held":true,"held":[]`, false, false}} {
			id, request := w.create(`{`+holdFilter+`}`).ID, "r-"+string(rune('a'+i))
			first, second := g.hold(request+"1", id), g.hold(request+"2", id)
			w.bad(422, "invalid_field", "POST", "/corrections/"+id+"/lift", `{"reason":"r","held":["h-1"]}`)
			w.ok(200, "POST", "/corrections/"+id+"/lift", `{"reason":"r"`+c.members+`}`, nil)
			g.report(first)
			g.expectRelease(first, c.first)
			g.report(second)
			g.expectRelease(second, c.second)
			if !c.second {
				g.end(second, order.HoldRejected)
				w.eventually(func() bool { return w.holdStatus(second).Outcome == order.HoldFilterEnded })
			}
		}
	})
}

func TestHolds_LiftThatNeedsApprovalAllowsNothingBeforeIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules([]authority.Rule{{Name: "two", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Administrator}, Approvals: 1, Within: anHour}}, nil)
		g := w.startHoldingGate()
		id := w.create(`{` + holdFilter + `}`).ID
		shown := g.hold("r-1", id)
		act := w.asked(w.token, "/corrections/"+id+"/lift", `{"reason":"r","release_held":true}`)
		if !strings.Contains(act.Says, "allow 1 held request") || !w.holdStatus(shown).IsWaiting() {
			t.Fatalf("%+v", act)
		}
		later := g.hold("r-2", id)
		w.approve(tokens["ap1"], act.ID)
		if v := w.holdStatus(shown); v.Decision != order.HoldAllowed || v.DecidedBy != "ann" {
			t.Errorf("%+v", v)
		}
		g.report(later)
		g.expectRelease(later, false)
	})
}

func TestHolds_NobodyAllowsWhatTheyCannotRead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		_, outsider := w.outsider("cora", "responder")
		w.ok(201, "POST", "/incidents", `{"title":"for the few","marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}}}`, nil)
		g := w.startHoldingGate()
		id := w.create(`{` + holdFilter + `,"incident":"i-1"}`).ID
		h := g.hold("r-1", id)
		var list api.HoldList
		w.good(outsider, "GET", "/holds", "", &list)
		if len(list.Holds) != 1 || !list.Holds[0].Hidden || strings.Contains(jsonText(list), "herons") {
			t.Fatalf("%+v", list)
		}
		w.fails("forbidden", outsider, "POST", "/holds/"+h.ID+"/release", `{"reason":"r"}`)
		w.fails("forbidden", outsider, "POST", "/corrections/"+id+"/lift", `{"reason":"r","release_held":true}`)
		w.good(outsider, "POST", "/holds/"+h.ID+"/reject", `{"reason":"r"}`, nil)
		g.expectRelease(h, false)
	})
}

package control

import (
	"encoding/json/v2"
	"strings"
	"testing"
	"time"
	"unsafe"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

// backdate sets the wall-clock part of a time back and keeps its monotonic part.
func backdate(t time.Time, d time.Duration) time.Time {
	type layout struct { // of time.Time: wall seconds since 1885, above 30 bits of nanoseconds
		wall uint64
		ext  int64
		loc  *time.Location
	}
	l := (*layout)(unsafe.Pointer(&t))
	l.wall -= uint64(d/time.Second) << 30
	return t
}

func frozen(t *testing.T) *world {
	return newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), nil)
}

func (w *world) points() map[string]api.Point {
	w.t.Helper()
	var l api.PointList
	w.ok(200, "GET", "/points", "", &l)
	out := map[string]api.Point{}
	for _, p := range l.Points {
		out[p.Name] = p
	}
	return out
}

func TestPointStates(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		a, b := w.gate("gw-a", true), w.gate("gw-b", false)
		events, _ := w.watch("")
		w.create(stopLarge)
		a.next()
		b.next()
		until(t, events, "point", func(e sse) bool {
			return strings.Contains(e.data, `"gw-a"`) && strings.Contains(e.data, `"synced"`) && strings.Contains(e.data, `"revision":1`)
		})
		ps := w.points()
		if ps["gw-a"].State != registry.PointSynced || ps["gw-b"].State != registry.PointSent || ps["gw-b"].Revision != 0 || ps["gw-b"].Version != "test" {
			t.Fatalf("%+v", ps)
		}
		if got := ps["gw-a"].Lease.Sub(w.clock.Now()); got != 16*time.Second {
			t.Error("lease", got)
		}
		w.bad(409, "point_live", "DELETE", "/points/gw-b", "")
		// One gateway goes silent. It is only stale after its lease has certainly expired.
		w.clock.advance(15 * time.Second)
		a.beat()
		if st := w.points()["gw-b"].State; st != registry.PointSent {
			t.Error("stale too early:", st)
		}
		w.clock.advance(time.Second)
		until(t, events, "point", func(e sse) bool { return strings.Contains(e.data, `"gw-b"`) && strings.Contains(e.data, `"stale"`) })
		if st := w.points()["gw-b"].State; st != registry.PointStale {
			t.Error(st)
		}
		// Now the effect is complete: a enforces the correction, and b's lease has certainly
		// expired.
		v := w.get("c-1")
		if v.TimeToEffect == nil || v.Effect.Enforcing != 1 || v.Effect.Stale != 1 || v.Effect.Desired != 2 {
			t.Fatalf("%s", jsonText(v))
		}
		// It stays listed, also after a restart, until an operator removes it.
		until(t, events, entry.TypeMeasured, nil)
		w.restart()
		if ps := w.points(); len(ps) != 2 || ps["gw-b"].State != registry.PointSent || !ps["gw-b"].LastSeen.IsZero() {
			t.Fatalf("%+v", ps)
		}
		w.clock.advance(16 * time.Second)
		if ps := w.points(); len(ps) != 2 || ps["gw-b"].State != registry.PointStale {
			t.Fatalf("%+v", ps)
		}
		w.ok(204, "DELETE", "/points/gw-b", "", nil)
		w.bad(404, "not_found", "DELETE", "/points/gw-b", "")
		w.restart()
		if ps := w.points(); len(ps) != 1 {
			t.Fatalf("%+v", ps)
		}
	})
}

func TestAGatewayThatComesBackVoidsTheTimeMeasuredWithoutIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		a, b := w.gate("gw-a", true), w.gate("gw-b", false)
		w.create(stopLarge)
		a.next()
		b.next()
		w.clock.advance(15 * time.Second)
		a.beat()
		w.clock.advance(time.Second)
		if v := w.get("c-1"); v.TimeToEffect == nil || v.Effect.Stale != 1 {
			t.Fatalf("%s", jsonText(v))
		}
		b.beat()
		if v := w.get("c-1"); v.TimeToEffect != nil || v.Effect.Enforcing != 2 {
			t.Errorf("%s", jsonText(v))
		}
	})
}

func TestRefusedByAGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		events, _ := w.watch("")
		w.create(stopLarge)
		g.send(order.Ack{Revision: 1, Phase: order.PhaseRefused, Error: "self-test failed"})
		until(t, events, "ack", nil)
		v := w.get("c-1")
		if v.Effect.Refused != 1 || v.Effect.Points[0].State != registry.PointRefused || v.Effect.Points[0].Error != "self-test failed" || v.TimeToEffect != nil {
			t.Fatalf("%s", jsonText(v))
		}
		g.send(order.Ack{Revision: 1, Phase: order.PhaseEnforcing})
		until(t, events, "ack", nil)
		if v = w.get("c-1"); v.Effect.Enforcing != 1 || v.Effect.Points[0].Error != "" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestAGatewayAheadOfControlRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		w.create(stopLarge)
		g.next()
		g.beat()
		if p := w.points()["gw-1"]; p.Foreign {
			t.Errorf("%+v", p)
		}
		l := g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "x", Revision: 7, Head: order.Hash{7}})
		if l.Revision != 1 {
			t.Fatalf("%+v", l)
		}
		p := w.points()["gw-1"]
		if p.State != registry.PointRefused || !p.Foreign || !strings.Contains(p.Error, "ahead") || !strings.Contains(w.logs.String(), "ALARM") {
			t.Fatalf("%+v", p)
		}
		// The same revision with another history is refused, too.
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-2", Nonce: "x", Revision: 1, Head: order.Hash{7}})
		if p := w.points()["gw-1"]; p.State != registry.PointRefused {
			t.Fatalf("%+v", p)
		}
		if v := w.get("c-1"); v.Effect.Refused != 1 || v.Effect.Enforcing != 0 {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestTwoGatewaysOfOneName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := frozen(t)
		g := w.gate("gw-1", false)
		beat := func(boot string) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: boot, Nonce: "n", Revision: g.revision(), Head: g.state().Head})
		}
		beat("boot-2")
		if p := w.points()["gw-1"]; p.State != registry.PointSynced {
			t.Fatalf("a restart is no fault: %+v", p)
		}
		beat("boot-1")
		if p := w.points()["gw-1"]; p.State != registry.PointRefused || !strings.Contains(p.Error, "two processes") {
			t.Fatalf("%+v", p)
		}
		w.clock.advance(registry.DuplicatesRemembered)
		beat("boot-3") // only one process is left
		if p := w.points()["gw-1"]; p.State != registry.PointSynced || p.Error != "" {
			t.Fatalf("%+v", p)
		}
	})
}

// TestABeatOvertakenByAnAcknowledgement checks that a heartbeat that was sent before an
// order, and is handled after the order's acknowledgement, does not count as a divergence.
func TestABeatOvertakenByAnAcknowledgement(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		events, _ := w.watch("")
		w.create(stopLarge)
		until(t, events, "ack", func(e sse) bool { return strings.Contains(e.data, order.PhaseEnforcing) })
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n"})
		if p := w.points()["gw-1"]; p.State != registry.PointSynced || p.Revision != 1 || strings.Contains(w.logs.String(), "ALARM") {
			t.Fatalf("%+v", p)
		}
	})
}

func TestAnEffectNotRecordedBeforeARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		w.create(stopLarge)
		g.next()
		w.log.set(ledger.ErrFull) // the effect is observed, but cannot be recorded
		g.beat()
		if v := w.get("c-1"); v.TimeToEffect == nil {
			t.Fatal("not seen")
		}
		w.restart()
		events, _ := w.watch("")
		g.beat()
		if e := until(t, events, entry.TypeMeasured, nil); !strings.Contains(e.data, `"at_most":true`) {
			t.Error(e.data)
		}
		if v := w.get("c-1"); v.TimeToEffect == nil || v.Effect.Enforcing != 1 {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestEmergencyIsAdoptedOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		e, err := order.NewEmergency("ops@acme", time.Now().Add(-time.Hour), time.Minute, // expired long ago; a gateway accepted it in time
			correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "fire"})
		must(t, err)
		signed, err := order.Sign(e, w.emergency)
		must(t, err)
		events, _ := w.watch("")
		publish := func(data []byte) {
			must(t, g.bus.Publish(order.SubjectEmergency, data))
			must(t, g.bus.Flush(t.Context()))
		}
		stranger, _ := order.GenerateSigner()
		forged, err := order.Sign(e, stranger)
		must(t, err)
		publish(forged)
		publish([]byte("{"))
		publish(signed)
		until(t, events, entry.TypeAdopted, nil)
		if s := g.next(); s != order.Applied {
			t.Fatal(s)
		}
		st := g.state()
		if len(st.Adopted) != 2 || st.Adopted[0] != e.ID || st.Adopted[1] != e.ContentID() || len(st.Corrections) != 1 || st.Corrections[0].ID != e.ID+"-1" {
			t.Fatalf("%+v", st)
		}
		// Several gateways have the order and send it, before and after a restart.
		publish(signed)
		w.restart()
		publish(signed)
		v := w.get(e.ID + "-1")
		if v.History[0].Action != "adopted" || !strings.Contains(v.History[0].Reason, "ops@acme") || v.ReviewBy.IsZero() {
			t.Fatalf("%s", jsonText(v))
		}
		// It can be lifted like any other correction and is not adopted again.
		w.ok(200, "POST", "/corrections/"+e.ID+"-1/lift", `{"reason":"fire is out"}`, &v)
		publish(signed)
		w.create(stopLarge) // is handled after the message
		if w.revision() != 3 || v.State != "lifted" {
			t.Fatal(w.revision())
		}
	})
}

func TestMessagesThatMakeNoSense(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		for _, data := range []string{"", "{", "[]", `{"gateway":""}`, `{"gateway":"a\nb"}`, `{"gateway":"` + strings.Repeat("x", 500) + `"}`, `{"gateway":"gw-9","revision":-1}`} {
			must(t, g.bus.Publish(order.SubjectBeat, []byte(data)))
			must(t, g.bus.Publish(order.SubjectAck, []byte(data)))
			must(t, g.bus.Publish(order.SubjectEmergency, []byte(data)))
		}
		ack, _ := json.Marshal(order.Ack{Gateway: "gw-1", Revision: 99, Phase: order.PhaseEnforcing})
		must(t, g.bus.Publish(order.SubjectAck, ack))
		g.beat()
		if ps := w.points(); len(ps) != 1 || ps["gw-1"].State != registry.PointSynced {
			t.Fatalf("%+v", ps)
		}
	})
}

// TestNobodyThere checks that there is no time to effect without a gateway, even if one
// connects later.
func TestNobodyThere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		events, _ := w.watch("")
		w.create(stopLarge)
		if e := until(t, events, entry.TypeMeasured, nil); strings.Contains(e.data, "time_to_effect_ms") {
			t.Error(e.data)
		}
		w.restart()
		w.gate("gw-1", true).beat()
		if v := w.get("c-1"); v.TimeToEffect != nil || v.Effect.Enforcing != 1 {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestAnOrderThatIsNotAdoptedIsComplainedOfOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		e, err := order.NewEmergency("ops@acme", time.Now(), time.Minute,
			correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "fire"})
		must(t, err)
		stranger, err := order.GenerateSigner()
		must(t, err)
		forged, err := order.Sign(e, stranger)
		must(t, err)
		genuine, err := order.Sign(e, w.emergency)
		must(t, err)
		events, _ := w.watch("")
		for _, data := range [][]byte{forged, forged, forged, genuine} { // in this order
			must(t, g.bus.Publish(order.SubjectEmergency, data))
		}
		must(t, g.bus.Flush(t.Context()))
		until(t, events, entry.TypeAdopted, nil)
		if n := strings.Count(w.logs.String(), "cannot record an emergency order"); n != 1 || !strings.Contains(w.logs.String(), "gateway.emergency_trust on this control plane") {
			t.Fatalf("%d complaints:\n%s", n, w.logs.String())
		}
	})
}

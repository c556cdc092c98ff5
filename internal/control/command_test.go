package control

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

func TestCommandReachesGatewaysAndIsMeasured(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		events, _ := w.watch("")

		v := w.create(stopLarge)
		if v.ID != "c-1" || v.Revision != 1 || v.State != "active" || v.Effect.Desired != 1 || v.CreatedBy != "op-1" {
			t.Fatalf("%s", jsonText(v))
		}
		if v.ReviewBy.Sub(v.AppliedAt).Round(time.Second) != state.DefaultReview {
			t.Error("no review by default:", v.ReviewBy, v.AppliedAt)
		}
		if g.next() != order.Applied || g.revision() != 1 {
			t.Fatal("not applied")
		}
		e := until(t, events, entry.TypeMeasured, nil)
		v = w.get("c-1")
		if v.TimeToEffect == nil || *v.TimeToEffect < 0 || v.Effect.Enforcing != 1 || len(v.Effect.Points) != 1 {
			t.Fatalf("%s", jsonText(v))
		}
		p := v.Effect.Points[0]
		if p.Name != "gw-1" || p.State != registry.PointSynced || p.Revision != 1 || p.Cut != 2 || p.AcceptedAt.IsZero() || p.EnforcingAt.Before(p.AcceptedAt) {
			t.Fatalf("%+v", p)
		}
		if strings.Contains(e.data, `"revision":0`) || !strings.Contains(e.data, `"corrections":["c-1"]`) || !strings.Contains(e.data, `"time_to_effect_ms"`) {
			t.Error(e.data)
		}
		// The measurement survives a restart and is not repeated.
		before := v.TimeToEffect
		w.restart()
		v = w.get("c-1")
		if v.TimeToEffect == nil || *v.TimeToEffect != *before {
			t.Fatal("forgotten:", v.TimeToEffect)
		}
		if got := v.Effect; got.Desired != 1 || got.Enforcing != 0 || got.Stale != 0 || got.Points[0].EnforcingAt.IsZero() {
			t.Fatalf("a point that is not back, and whose lease may run yet, is neither enforcing nor stale: %+v", got)
		}
		g.beat()
		if got := w.get("c-1").Effect; got.Enforcing != 1 || got.Stale != 0 {
			t.Fatalf("%+v", got)
		}
	})
}

func TestLostAcknowledgementIsHealedByTheBeat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		w.create(stopLarge)
		g.next()
		if v := w.get("c-1"); v.TimeToEffect != nil || v.Effect.Enforcing != 0 || v.Effect.Points[0].State != registry.PointSent {
			t.Fatalf("%s", jsonText(v))
		}
		g.beat()
		if v := w.get("c-1"); v.TimeToEffect == nil || v.Effect.Enforcing != 1 || v.Effect.Points[0].EnforcingAt.IsZero() {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestOrdersAreTheSameAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		for i := range 5 {
			w.create(fmt.Sprintf(`{"kind":"rate","params":{"metric":"requests","limit":%d,"window":"1m"},"scope":{"orgs":["o%d"],"models":["sim-small"]},"share":0.5,"reason":"r","expires_at":"2100-01-01T00:00:00+02:00"}`, i+1, i))
		}
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"done"}`, nil)
		w.ok(200, "POST", "/corrections/c-3/extend", `{"reason":"longer","expires_at":"2101-01-01T00:00:00Z"}`, nil)
		w.ok(200, "POST", "/corrections/c-4/ratify", `{"reason":"looked at"}`, nil)
		w.ok(201, "POST", "/keys", `{"org":"acme","attributes":["b=2","a=1","a=1"]}`, nil)
		for g.revision() != 9 {
			if s := g.next(); s != order.Applied {
				t.Fatal(s)
			}
		}
		full := func() order.State {
			return core.Read(w.c.Core, func(s *state.State) order.State {
				return fleet.Full(s)
			})
		}
		before := full()
		// The state that a gateway has built from single orders is identical to the control
		// plane's.
		if diff := cmp.Diff(before, *g.state()); diff != "" {
			t.Fatal("gateway and control disagree:", diff)
		}
		w.restart()
		if diff := cmp.Diff(before, full()); diff != "" {
			t.Fatal("another state after the restart:", diff)
		}
		// The gateway continues the chain.
		w.create(stopLarge)
		for g.revision() != 10 {
			if s := g.next(); s != order.Applied && s != order.Duplicate {
				t.Fatal(s)
			}
		}
	})
}

func TestLedgerFails(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		err    error
		status int
		code   string
	}{{ledger.ErrFull, 507, "ledger_full"}, {errDisk, 503, "ledger_unavailable"}, {ledger.ErrUnsure, 503, "ledger_unsure"}} {
		t.Run(tc.code, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w := newWorld(t, nil)
				g := w.gate("gw-1", true)
				w.log.set(fmt.Errorf("append: %w", tc.err))
				p := w.bad(tc.status, tc.code, "POST", "/corrections", stopLarge)
				if !p.Retry || p.Instance == "" {
					t.Errorf("%+v", p)
				}
				if w.revision() != 0 || w.state.CountCorrections() != 0 || w.log.Size() > 2 {
					t.Fatal("something was applied")
				}
				w.log.set(nil)
				if v := w.create(stopLarge); v.ID != "c-1" || v.Revision != 1 {
					t.Fatalf("%+v", v)
				}
				if s := g.next(); s != order.Applied || g.revision() != 1 {
					t.Fatal("something else was published before:", s)
				}
			})
		})
	}
}

func TestSomebodyElseAppends(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		w.log.mu.Lock()
		w.log.before = func() {
			at := w.log.Log.Size()
			c := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"sim-small"}}, Reason: "the other one"}
			_, err := w.log.Log.Append(context.Background(), at, ledger.Entry{At: time.Now(), Type: entry.TypeCreated, Actor: "op-9", Body: core.Body(entry.CreatedBody{Correction: c})})
			if err != nil {
				t.Error(err)
			}
		}
		w.log.mu.Unlock()
		v := w.create(stopLarge)
		if v.ID != "c-2" || v.Revision != 2 {
			t.Fatalf("decided on an old state: %+v", v)
		}
		if first, second := g.next(), g.next(); first != order.Applied || second != order.Applied || g.revision() != 2 {
			t.Fatal("the other one's order was not published in its place")
		}
	})
}

// TestKilledBetweenAppendAndPublish: the ledger has the entry, and no gateway got the
// order.
func TestKilledBetweenAppendAndPublish(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		w.create(stopLarge)
		if g.next() != order.Applied {
			t.Fatal("not applied")
		}
		g.beat()
		// The control plane loses the bus: its orders reach no gateway, but the command is
		// durable.
		w.bus.Close()
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["evil"]},"reason":"r"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["worse"]},"reason":"r"}`)
		w.restart()
		// The last order is sent again at once. This gateway is two behind and sees a gap.
		if s := g.next(); s != order.Gap || g.revision() != 1 {
			t.Fatal(s, g.revision())
		}
		// The answer to its heartbeat has the current revision.
		if l := g.beat(); l.Revision != 3 {
			t.Fatalf("%+v", l)
		}
		g.sync()
		if l := g.beat(); l.Revision != 3 || l.Head != g.state().Head || g.revision() != 3 || len(g.state().Corrections) != 3 {
			t.Fatal("not in sync", l)
		}
		if v := w.get("c-3"); v.Effect.Enforcing != 1 {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestIdempotency(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var a, b, c api.Correction
		w.ok(201, "POST", "/corrections", stopLarge, &a, "Idempotency-Key", "k1")
		w.ok(201, "POST", "/corrections", stopLarge, &b, "Idempotency-Key", "k1")
		if a.ID != b.ID || w.revision() != 1 {
			t.Fatal("made twice")
		}
		// The same request in another notation.
		spaced := strings.ReplaceAll(stopLarge, ":", " : ")
		w.ok(201, "POST", "/corrections", spaced, &b, "Idempotency-Key", "k1")
		if a.ID != b.ID {
			t.Fatal("made twice")
		}
		other := strings.Replace(stopLarge, "drill", "another", 1)
		if p := w.bad(409, "idempotency_conflict", "POST", "/corrections", other, "Idempotency-Key", "k1"); !strings.Contains(p.Detail, "c-1") {
			t.Error(p.Detail)
		}
		w.ok(201, "POST", "/corrections", other, &c, "Idempotency-Key", "k2")
		if c.ID != "c-2" {
			t.Fatal(c.ID)
		}
		w.restart()
		resp := w.do("POST", apiRoot+"/corrections", stopLarge, &b, "Idempotency-Key", "k1")
		if resp.StatusCode != 201 || b.ID != "c-1" || resp.Header.Get("Idempotency-Replayed") != "true" || w.revision() != 2 {
			t.Fatal("forgotten over a restart", resp.StatusCode, b.ID)
		}
		// The same idempotency key of another operator is a different key.
		token, _, err := w.c.operators.EnsureOperator("bob")
		must(t, err)
		w.token = token
		w.ok(201, "POST", "/corrections", strings.Replace(stopLarge, "sim-large", "sim-small", 1), &b, "Idempotency-Key", "k1")
		if b.ID != "c-3" {
			t.Fatal(b.ID)
		}
		w.bad(400, "invalid_header", "POST", "/corrections", stopLarge, "Idempotency-Key", "a\tb")
		w.bad(400, "invalid_header", "POST", "/corrections", stopLarge, "Idempotency-Key", strings.Repeat("x", 256))
		// A request that failed is not remembered.
		w.bad(422, "invalid_field", "POST", "/corrections", strings.Replace(stopLarge, `"drill"`, `""`, 1), "Idempotency-Key", "k9")
		w.ok(201, "POST", "/corrections", stopLarge, &b, "Idempotency-Key", "k9")
	})
}

func TestTwoWritersAtOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		const n = 24
		done := make(chan string, n)
		for i := range n {
			go func() {
				resp := w.do("POST", apiRoot+"/corrections", stopLarge, nil, "Idempotency-Key", fmt.Sprint("k", i/2))
				data, _ := io.ReadAll(resp.Body)
				if resp.StatusCode != 201 {
					t.Errorf("%d %s", resp.StatusCode, data)
				}
				done <- string(data)
			}()
		}
		for range n {
			<-done
		}
		if w.revision() != n/2 {
			t.Fatal("revision", w.revision())
		}
		for g.revision() != n/2 {
			if s := g.next(); s != order.Applied {
				t.Fatal("orders left out of sequence:", s)
			}
		}
	})
}

func TestTheRecordNeverGoesBackInTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {})
		w.stop()
		w.clock = &clock{now: time.Now().Add(time.Hour)}
		w.start()
		w.create(stopLarge)
		w.clock.advance(-2 * time.Hour)
		w.create(stopLarge)
		var last time.Time
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if e.At.Before(last) {
				t.Errorf("entry %d is at %v, after %v", e.Seq, e.At, last)
			}
			last = e.At
			return nil
		}))
	})
}

func TestAnEntryOfALaterVersionStopsTheFold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		_, err := w.log.Append(t.Context(), w.log.Size(), ledger.Entry{At: time.Now(), Type: "correction.tightened", Actor: "x", Body: []byte(`{}`)})
		must(t, err)
		cfg := w.c.Cfg
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), "correction.tightened") {
			t.Fatal(err)
		}
		// The running control plane fails with a conflict and accepts no more commands.
		w.bad(500, "internal", "POST", "/corrections", stopLarge)
		w.bad(503, "unavailable", "POST", "/corrections", stopLarge)
		if resp := w.do("GET", "/healthz", "", nil); resp.StatusCode != 503 {
			t.Error(resp.Status)
		}
	})
}

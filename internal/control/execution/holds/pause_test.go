package holds_test

import (
	"context"
	"encoding/json/v2"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/holds"
	"andon/internal/control/state"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/pause"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/order"
)

// pauseDesk connects the pause tables of gateways to a holdDesk. The session filter is c-3.
type pauseDesk struct {
	*holdDesk
	follow.Bus // only the methods below are used

	signer   order.Signer
	revision uint64                      // that gateways enforce
	isDown   bool                        // the control plane does not answer
	tamper   func(*order.PauseSyncReply) // changes its replies
	jump     atomic.Int64                // of the control plane's clock
	peers    []func(bus.Msg)
	passed   []string // the histories that gateways were told to pass
}

func runPauseDesk(t *testing.T, name string, test func(*pauseDesk)) {
	runHoldDesk(t, name, func(desk *holdDesk) {
		signer, err := order.GenerateSigner()
		desk.must(err)
		desk.Hooks.Signer = func() order.Signer { return signer }
		filter := &correction.Filter{Direction: "output", Detector: "reviewer", In: []string{correction.InSession}, Action: "hold"}
		desk.write(entry.TypeCreated, entry.CreatedBody{Correction: correction.Correction{ID: "c-3", Kind: correction.Capability, Params: correction.Params{Filter: filter}}})
		d := &pauseDesk{holdDesk: desk, signer: signer, revision: desk.State.Revision}
		desk.wait(0) // The desk's job is idle from here on.
		desk.Cfg.Now = func() time.Time { return time.Now().Add(time.Duration(d.jump.Load())) }
		test(d)
	})
}

func (d *pauseDesk) Subscribe(subject string, receive func(bus.Msg)) (func(), error) {
	d.peers = append(d.peers, receive)
	return nil, nil
}

func (d *pauseDesk) Publish(subject string, data []byte) error {
	for _, receive := range d.peers {
		receive(bus.Msg{Subject: subject, Data: data})
	}
	return nil
}

func (d *pauseDesk) Request(_ context.Context, subject string, data []byte) ([]byte, error) {
	if d.isDown {
		return nil, errors.New("no responders")
	}
	var reply order.PauseSyncReply
	d.Module().Bus[subject](bus.Msg{Subject: subject, Data: data, Respond: func(data []byte) error { return json.Unmarshal(data, &reply) }})
	if d.tamper != nil {
		d.tamper(&reply)
	}
	return json.Marshal(reply)
}

func (d *pauseDesk) startGateway(name, folder string) *pause.Table {
	g := pause.Open(pause.Config{Name: name, Data: folder, Bus: d, Log: slog.New(slog.DiscardHandler),
		Trust:     func() order.Trust { return order.Trust{Control: []order.PublicKey{d.signer.Public()}} },
		Revision:  func() uint64 { return d.revision },
		CanPause:  func() bool { return true },
		IsInForce: func(string) bool { return true },
	})
	g.OnAllow = func(history string) { d.passed = append(d.passed, history) }
	return g
}

// sync lets gateways learn which pauses have ended, fetch the decisions, and confirm them.
func (d *pauseDesk) sync(gateways ...*pause.Table) {
	for _, g := range gateways {
		for range 3 {
			g.Sync(d.t.Context())
		}
	}
}

func makeMatch(session string) pause.Match {
	return pause.Match{Pause: order.Pause{Gateway: "gw-1", RequestID: "r-1", Correction: "c-3", Org: "acme", Session: session}, HoldFor: time.Minute,
		History: "history", Score: 0.9, Reason: "SECRET reason", Steps: []order.HoldStep{{Kind: "tool_call", Tool: "Bash", Text: "SECRET call", New: true}}}
}

// pauseSession pauses a session at a new gateway.
func (d *pauseDesk) pauseSession(session string) (*pause.Table, *pause.Pause) {
	g := d.startGateway("gw-1", d.t.TempDir())
	p, _ := g.Open(makeMatch(session))
	d.sync(g)
	return g, p
}

func (d *pauseDesk) decide(operation *ops.Spec, id string) error {
	_, err := d.call(operation, id, `{"reason": "read it"}`)
	return err
}

func (d *pauseDesk) expectPaused(want bool, session string, gateways ...*pause.Table) {
	d.t.Helper()
	d.sync(gateways...)
	for i, g := range gateways {
		if got := g.Find("acme", session) != nil; got != want {
			d.t.Fatalf("at gateway %d, paused is %v, want %v", i, got, want)
		}
	}
}

func (d *pauseDesk) expectOutcome(want pause.Outcome, g *pause.Table, p *pause.Pause) {
	d.t.Helper()
	d.sync(g)
	if got, detail := g.Wait(d.t.Context(), p); got != want || strings.Contains(detail, "SECRET") {
		d.t.Fatalf("the wait ended with %d (%s), want %d", got, detail, want)
	}
}

func TestPause_Decisions(t *testing.T) {
	t.Parallel()
	runPauseDesk(t, "allow", func(d *pauseDesk) {
		first, p := d.pauseSession("run-1")
		second := d.startGateway("gw-2", d.t.TempDir())
		d.expectPaused(true, "run-1", first, second)
		if joined, isNew := second.Open(makeMatch("run-1")); isNew || joined.ID != p.ID {
			d.t.Fatal("a second match has opened another hold")
		}
		if first.Find("globex", "run-1") != nil || first.Find("acme", "run-2") != nil {
			d.t.Fatal("another session is paused")
		}
		d.must(d.decide(ops.ReleaseHold.Spec, p.ID))
		d.expectOutcome(pause.Allowed, first, p)
		d.expectPaused(false, "run-1", first, second)
		d.wait(2 * time.Second)
		if !slices.Equal(d.passed, []string{"history", "history"}) || d.State.Holds.Get(p.ID).Outcome != order.HoldAllowed {
			d.t.Fatalf("passed %q, and recorded %+v", d.passed, d.State.Holds.Get(p.ID))
		}
		for _, e := range d.entries {
			if strings.Contains(string(e.Body), "SECRET") {
				d.t.Errorf("the ledger has %s", e.Body)
			}
		}
	})
	runPauseDesk(t, "a rejected session stays paused until its stop has arrived", func(d *pauseDesk) {
		d.CreateStop = func(ctx context.Context, op *state.Operator, stop correction.Correction, with func(*state.State, string) (core.Draft, error)) error {
			if !slices.Equal(stop.Scope.Sessions, []string{"run-1"}) || !slices.Equal(stop.Scope.Orgs, []string{"acme"}) {
				d.t.Errorf("the stop applies to %s", stop.Scope.String())
			}
			if stop.Reason != "rejected after filter c-3 paused the session" {
				d.t.Errorf("the stop has the reason %q", stop.Reason)
			}
			stop.ID = "c-4"
			_, err := d.Execute(ctx, op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
				rejection, err := with(s, stop.ID)
				return []core.Draft{{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: stop}}, rejection}, err
			})
			return err
		}
		g, p := d.pauseSession("run-1")
		_, err := d.call(ops.RejectHold.Spec, p.ID, `{"reason": "no reason given"}`)
		d.must(err)
		d.expectOutcome(pause.Refused, g, p)
		d.expectPaused(true, "run-1", g)
		d.revision = d.State.Revision
		d.expectPaused(false, "run-1", g)
	})
	runPauseDesk(t, "a rejected session without an ID stays paused until the lift", func(d *pauseDesk) {
		session := correction.DeriveSessionID(1)
		g, p := d.pauseSession(session)
		d.must(d.decide(ops.RejectHold.Spec, p.ID))
		d.expectOutcome(pause.Refused, g, p)
		d.expectPaused(true, session, g, d.startGateway("gw-2", d.t.TempDir()))
		d.write(entry.TypeLifted, entry.ChangedBody{ID: "c-3"})
		d.revision = d.State.Revision
		d.expectPaused(false, session, g)
	})
	runPauseDesk(t, "no decision", func(d *pauseDesk) {
		g, p := d.pauseSession("run-1")
		d.expectOutcome(pause.Refused, g, p)
		d.expectPaused(true, "run-1", g)
		d.must(d.decide(ops.ReleaseHold.Spec, p.ID))
		d.expectPaused(false, "run-1", g)
	})
	runPauseDesk(t, "no decision for 24 hours", func(d *pauseDesk) {
		p := makeMatch("run-1").Pause
		p.Until = time.Now().Add(time.Second - order.PauseGrace).UTC()
		p.Since = p.Until.Add(-time.Minute)
		p.ID = p.DeriveID()
		d.write(entry.TypeHoldPaused, entry.PausedBody{Pause: p})
		if len(d.list().Holds) != 1 {
			d.t.Fatal("the hold has ended too early")
		}
		d.wait(3 * time.Second)
		d.jump.Store(int64(-time.Hour))
		if d.decide(ops.ReleaseHold.Spec, p.ID) == nil || len(d.list().Holds) > 0 {
			d.t.Fatal("the session can be allowed after 24 hours")
		}
		d.expectPaused(true, "run-1", d.startGateway("gw-2", d.t.TempDir()))
	})
	runPauseDesk(t, "only operators who may decide see the steps", func(d *pauseDesk) {
		d.pauseSession("run-1")
		if h := d.list().Holds[0]; h.Session != "run-1" || *h.Score != 0.9 || h.Reason != "SECRET reason" || len(h.Steps) != 1 {
			d.t.Fatalf("an administrator sees %+v", h)
		}
		d.admin = &state.Operator{ID: "op-2", Roles: authority.SetOf(authority.Auditor)}
		if h := d.list().Holds[0]; !h.Hidden || h.Score != nil || h.Reason != "" || h.Steps != nil {
			d.t.Fatalf("an auditor sees %+v", h)
		}
	})
}

func TestPause_NothingLoosensIt(t *testing.T) {
	t.Parallel()
	runPauseDesk(t, "a restart and a second gateway without the control plane", func(d *pauseDesk) {
		d.isDown = true
		folder := d.t.TempDir()
		first := d.startGateway("gw-1", folder)
		second := d.startGateway("gw-2", d.t.TempDir())
		d.must(second.Listen())
		ctx, stop := context.WithCancel(d.t.Context())
		go first.Store(ctx)
		first.Open(makeMatch("run-1"))
		d.wait(time.Millisecond)
		stop()
		d.expectPaused(true, "run-1", second, d.startGateway("gw-1", folder))
	})
	runPauseDesk(t, "a new leader and new gateways have lost the calls", func(d *pauseDesk) {
		lost, p := d.pauseSession("run-1")
		d.Service = holds.New(d.Core, d.gateways)
		g := d.startGateway("gw-2", d.t.TempDir())
		d.expectPaused(true, "run-1", g)
		g.OfferSteps(g.Find("acme", "run-1"), nil, func() []order.HoldStep { return []order.HoldStep{{Kind: "user", Text: "go on"}} })
		d.sync(g)
		if h := d.list().Holds[0]; h.ID != p.ID || h.Score != nil || len(h.Steps) != 1 {
			d.t.Fatalf("the hold is %+v", h)
		}
		d.must(d.decide(ops.ReleaseHold.Spec, p.ID))
		d.expectOutcome(pause.Resumed, lost, p)
		if d.passed != nil {
			d.t.Fatal("calls have passed that no operator saw")
		}
	})
	runPauseDesk(t, "the clock jumps ahead", func(d *pauseDesk) {
		g, _ := d.pauseSession("run-1")
		d.jump.Store(int64(365 * 24 * time.Hour))
		d.wait(3 * time.Second)
		d.expectPaused(true, "run-1", g, d.startGateway("gw-2", d.t.TempDir()))
	})
	runPauseDesk(t, "a full table", func(d *pauseDesk) {
		g := d.startGateway("gw-1", d.t.TempDir())
		d.must(g.Listen())
		d.isDown = true
		g.Open(makeMatch("run-1"))
		var flood order.NewPauses
		for i := range order.MaxPauses {
			mark := order.Pause{Correction: "c-3", Session: correction.DeriveSessionID(uint64(i)), Until: time.Now()}
			mark.ID = mark.DeriveID()
			flood.Pauses = append(flood.Pauses, mark)
		}
		data, err := json.Marshal(flood)
		d.must(err)
		d.Publish(order.SubjectPaused, data)
		if p, _ := g.Open(makeMatch("run-2")); p != nil {
			d.t.Fatal("the table has no limit")
		}
		d.expectPaused(true, "run-1", g)
	})
	runPauseDesk(t, "forged and replayed messages", func(d *pauseDesk) {
		g, earlier := d.pauseSession("run-1")
		d.must(d.decide(ops.ReleaseHold.Spec, earlier.ID))
		var releases [][]byte
		d.tamper = func(reply *order.PauseSyncReply) { releases = append(releases, reply.Releases...) }
		d.expectPaused(false, "run-1", g)
		d.wait(time.Second)
		p, _ := g.Open(makeMatch("run-1"))
		stranger, err := order.GenerateSigner()
		d.must(err)
		forged, err := order.Sign(order.Release{Hold: p.ID, Gateway: "gw-1", Let: true, SawMatch: true}, stranger)
		d.must(err)
		cue, err := order.Sign(order.Release{Hold: p.ID, Gateway: "gw-1"}, d.signer) // as it is broadcast after a rejection
		d.must(err)
		d.tamper = func(reply *order.PauseSyncReply) {
			*reply = order.PauseSyncReply{Digest: "empty", Releases: append(releases, forged, cue)}
		}
		d.expectPaused(true, "run-1", g)
		d.report(order.Hold{ID: p.ID, Correction: "c-3", Until: time.Now(), Outcome: order.HoldFilterEnded})
		d.wait(10 * time.Second)
		if len(d.list().Holds) != 1 {
			d.t.Fatal("a gateway's report has ended the hold")
		}
		changed := p.Pause
		changed.History = []byte("another history")
		if changed.IsValid() {
			d.t.Fatal("the decision could be applied to another history")
		}
	})
}

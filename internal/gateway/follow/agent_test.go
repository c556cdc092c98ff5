package follow

import (
	"context"
	"encoding/json/v2"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/internal/lib/guard"
	"andon/order"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fake is a gateway without requests.
type fake struct{ at atomic.Pointer[InForce] }

func (f *fake) Enforce(o *Ordered) (int, error) {
	f.at.Store(&InForce{Revision: o.State.Revision, Head: o.State.Head, Corrections: len(o.State.Corrections), Lists: o.Lists})
	return 0, nil
}

func (f *fake) InForce() *InForce                     { return f.at.Load() }
func (f *fake) Recheck()                              {}
func (f *fake) NextChange(time.Time) time.Time        { return time.Time{} }
func (f *fake) Endpoints() (string, []order.Endpoint) { return "", nil }
func (f *fake) Retry(map[string]uint64)               {}
func (f *fake) Describe(*order.Beat)                  {}

// generous is how long a test waits for an expected event.
const generous = 30 * time.Second

// openSeat opens an agent of which only the goroutine for orders runs.
func openSeat(t *testing.T) (*ring, *seat) {
	t.Helper()
	r := newRing(t, 0, nil)
	p := &seat{r: r, name: "gw-1", dir: t.TempDir(), gateway: &fake{}}
	log := slog.New(slog.DiscardHandler)
	p.a = must(Open(Config{Name: p.name, Boot: "b", Data: p.dir, Lease: ringLease, Trust: order.Trust{Control: []order.PublicKey{r.signer.Public()}},
		Log: log, Guard: guard.New(log), Gateway: p.gateway}))
	ctx, stop := context.WithCancel(t.Context())
	p.running.Go(func() { p.a.run(ctx) })
	t.Cleanup(func() { stop(); p.running.Wait() })
	return r, p
}

// While it is unknown whether an order is completely in force, no heartbeat is sent.
func TestNoLeaseForABrokenState(t *testing.T) {
	_, p := openSeat(t)
	a, ctx := p.a, t.Context()
	if !a.fetch(ctx, p, generous) {
		t.Fatal("no state")
	}
	a.hand(func() { panic("half way") })
	if err := a.sendHeartbeat(ctx, p, generous); !errors.Is(err, errUndone) || !a.Lease.Over(a.Clock.Mono()) {
		t.Fatal("a lease was renewed:", err)
	}
	if !a.fetch(ctx, p, generous) {
		t.Fatal("no state")
	}
	if err := a.sendHeartbeat(ctx, p, generous); err != nil || a.Lease.Over(a.Clock.Mono()) {
		t.Fatal("no lease though all is in force:", err)
	}
	if err := a.Do(ctx, func() { panic("in a job that is waited for") }); !errors.Is(err, errUndone) {
		t.Error(err)
	}
}

// An earlier state has a valid signature, too, but may lack newer corrections.
func TestAnOlderStateIsNotTakenOver(t *testing.T) {
	r, p := openSeat(t)
	s := order.State{IssuedAt: time.Now().UTC()}
	var states [][]byte
	for range 2 {
		o := order.Order{Revision: s.Revision + 1, Prev: s.Head, IssuedAt: time.Now().UTC(),
			Put: []correction.Correction{must(correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"t"}`)))}}
		o.Put[0].ID = "c-" + string(rune('0'+o.Revision))
		if err := s.Apply(&o, must(o.Head())); err != nil {
			t.Fatal(err)
		}
		states = append(states, must(order.Sign(s, r.signer)))
	}
	take := func(signed []byte) (err error) {
		if ended := p.a.Do(t.Context(), func() {
			download := p.a.follower.BeginDownload()
			defer download.Close()
			download.Prepare(signed)
			state := must(order.OpenState(signed, p.a.Trust()))
			descent := order.Descent{Protocol: order.Protocol, Held: p.a.follower.State().Position(), State: state.Position(), Descends: true}
			err = p.a.takeState(download, must(order.Sign(descent, r.signer)), time.Now())
		}); ended != nil {
			t.Fatal(ended)
		}
		return err
	}
	if err := take(states[1]); err != nil {
		t.Fatal(err)
	}
	if err := take(states[0]); err == nil {
		t.Error("an older state was taken over")
	}
	if now := p.gateway.InForce(); now.Revision != 2 || now.Corrections != 2 {
		t.Errorf("in force is %+v", now)
	}
}

// answeringBus answers heartbeats with a function.
type answeringBus struct {
	Bus
	answer func(order.Beat) []byte
}

func (b answeringBus) Request(_ context.Context, _ string, data []byte) ([]byte, error) {
	var beat order.Beat
	err := json.Unmarshal(data, &beat)
	return b.answer(beat), err
}

func TestLease_WhenOrdersOvertakeTheHeartbeat(t *testing.T) {
	for _, c := range []struct {
		delivered             uint64 // The lease names revision 2.
		otherHistory, renewed bool
	}{{1, false, false}, {2, false, true}, {3, false, true}, {2, true, false}, {3, true, false}} {
		r, p := openSeat(t)
		a := p.a
		if !a.fetch(t.Context(), p, generous) {
			t.Fatal("no state")
		}
		err := a.sendHeartbeat(t.Context(), answeringBus{p, func(b order.Beat) []byte {
			var heads [4]order.Hash
			for n := uint64(1); n <= 3; n++ {
				o := order.Order{Revision: n, Prev: heads[n-1], IssuedAt: time.Now().UTC()}
				if heads[n] = must(o.Head()); n <= c.delivered {
					a.hand(func() { a.take(must(order.Sign(o, r.signer)), time.Now()) })
				}
			}
			if c.otherHistory {
				heads[2][0]++
			}
			return must(order.Sign(order.Lease{Protocol: order.Protocol, Gateway: b.Gateway, Nonce: b.Nonce, Revision: 2, Head: heads[2], At: time.Now(), TTL: correction.Duration(ringLease)}, r.signer))
		}}, generous)
		if renewed := !a.Lease.Over(a.Clock.Mono()); err != nil || renewed != c.renewed || (len(a.resync) == 0) != c.renewed {
			t.Errorf("%+v: renewed: %t, requests for the state: %d, error: %v", c, renewed, len(a.resync), err)
		}
	}
}

func TestAgent_TakesOrders(t *testing.T) {
	t.Parallel()
	signAs := func(revision uint64, key order.Signer) func(*rig) []byte {
		o := putStop("c-2")
		o.Revision = revision
		return func(*rig) []byte { return must(order.Sign(o, key)) }
	}
	issueNext := func(r *rig) []byte { return r.issue(putStop("c-2")) }
	for name, c := range map[string]struct {
		prepare        func(*rig) []byte
		revision       uint64
		requests, acks string
	}{
		"the next order":   {issueNext, 2, "", "accepted enforcing"},
		"a gap":            {signAs(3, controlKey), 1, "state", ""},
		"another history":  {signAs(2, controlKey), 1, "state", ""},
		"an outdated one":  {signAs(1, controlKey), 1, "heartbeat", ""},
		"an unknown key":   {signAs(2, strangerKey), 1, "keys", ""},
		"a malformed one":  {signAs(0, controlKey), 1, "", "refused"},
		"the active order": {func(*rig) []byte { return must(order.Sign(order.Order{Revision: 1}, controlKey)) }, 1, "", ""},
		"one that cannot be compiled": {func(r *rig) []byte {
			r.gateway.setError(errScripted)
			return issueNext(r)
		}, 1, "", "refused"},
		"one that cannot be stored": {func(r *rig) []byte {
			r.blockFile("tail.log")
			return issueNext(r)
		}, 2, "heartbeat", "refused"},
		"at a limited gateway": {func(r *rig) []byte {
			r.gateway.endpoints = []order.Endpoint{{}}
			return issueNext(r)
		}, 2, "", "accepted limited"},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.deliver(c.prepare(r))
			expectEqual(t, "revision", r.gateway.InForce().Revision, c.revision)
			expectEqual(t, "requests", r.takeRequests(), c.requests)
			expectEqual(t, "acks", r.takeAcks(), c.acks)
		})
	}
}

func TestAgent_TakesStates(t *testing.T) {
	t.Parallel()
	const alarm, refused = "restored from a backup", "refused a full copy"
	for name, c := range map[string]struct {
		prepare     func(*rig)
		taken       bool
		corrections int
		warnings    []string
	}{
		"a later state":           {func(r *rig) { r.issue(putStop("c-2")) }, true, 2, nil},
		"a longer other history":  {func(r *rig) { r.restore(2) }, true, 3, []string{alarm}},
		"a shorter other history": {func(r *rig) { r.restore(0) }, false, 1, []string{alarm, refused}},
		"an older state":          {func(r *rig) { r.state = order.State{} }, false, 1, []string{refused}},
		"an unknown key":          {func(r *rig) { r.signer = strangerKey }, false, 1, []string{"unknown key"}},
		"no answer":               {func(r *rig) { r.bus.broken[order.SubjectSync] = true }, false, 1, []string{"cannot fetch"}},
		"one that an order overtook": {func(r *rig) {
			r.restore(2)
			r.editDescent = func(d *order.Descent) { *d = order.Descent{Protocol: order.Protocol, State: d.State} }
		}, false, 1, nil},
		"one that cannot be compiled": {func(r *rig) {
			r.issue(putStop("c-2"))
			r.gateway.setError(errScripted)
		}, false, 1, []string{"cannot apply"}},
		"an earlier term after a panic": {func(r *rig) {
			r.a.cfg.Cluster.known.Store(&knownCluster{Term: 5})
			r.do(func() { r.a.undone = true })
		}, true, 1, nil},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			c.prepare(r)
			expectEqual(t, "taken", r.fetch(), c.taken)
			expectEqual(t, "corrections", r.gateway.InForce().Corrections, c.corrections)
			expectEqual(t, "ahead", r.a.ahead, name == "a shorter other history")
			r.expectWarnings(c.warnings...)
		})
	}
}

func TestAgent_TheFirstState(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		r.gateway.setError(errScripted)
		expectEqual(t, "taken although it cannot be compiled", r.fetch(), false)
		expectEqual(t, "requests", r.takeRequests(), "handover")

		r.gateway.setError(nil)
		expectEqual(t, "taken", r.fetch(), true)
		expectEqual(t, "requests", r.takeRequests(), "handover heartbeat")
	})
}

func TestAgent_AcknowledgesAnOrderOnceItIsStored(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "after the disk has recovered", func(t *testing.T, r *rig) {
		r.blockFile("tail.log")
		r.deliver(r.issue(putStop("c-2")))
		r.removeFile("tail.log")
		r.expectError(r.sendHeartbeat(), "")
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "acks", r.takeAcks(), "refused accepted enforcing")
		expectEqual(t, "trouble", r.trouble(), "")
	})
}

func TestAgent_ReportsTheCutsOfRecentRevisions(t *testing.T) {
	t.Parallel()
	a := &Agent{cuts: map[uint64]int{20 - reportedCuts: 1, 21 - reportedCuts: 2, 20: 3, 21: 4}}
	a.noteCut(20, 5)
	expectEqual(t, "cuts", a.cuts, map[uint64]int{21 - reportedCuts: 2, 20: 8})
	a.noteCut(21, 0)
	expectEqual(t, "cuts", a.cuts, map[uint64]int{20: 8})
}

func TestAgent_Restart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		damage  string
		put     func() error
		whole   bool
		trouble string
	}{
		"intact":                 {"", func() error { return nil }, true, ""},
		"one state is damaged":   {"state.json", func() error { return nil }, true, ""},
		"the orders are damaged": {"tail.log", nil, false, "the stored policy is damaged"},
		"it cannot be compiled":  {"", func() error { return errScripted }, false, errScripted.Error()},
		"compiling it panics":    {"", func() error { panic("a defect") }, false, "cannot apply its stored policy"},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			if c.damage != "" {
				r.writeFile(c.damage, []byte("junk"))
			}
			r.restart()
			if c.damage != "" {
				r.expectWarnings("stored on disk is damaged")
			}
			r.a.Resume(func(*Ordered) error { return c.put() })
			expectEqual(t, "whole", r.a.Whole(), c.whole)
			if got := r.trouble(); !strings.Contains(got, c.trouble) || (got == "") != c.whole {
				t.Errorf("the trouble is %q", got)
			}
		})
	}
}

func TestAgent_AnOrderDoesNotReplaceALostPolicy(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "until a state arrives", func(t *testing.T, r *rig) {
		r.writeFile("tail.log", []byte("junk"))
		r.restart()
		r.deliver(r.issue(putStop("c-2")))
		expectEqual(t, "in force", r.gateway.InForce(), nil)
		expectEqual(t, "requests", r.takeRequests(), "state")

		r.sync()
		r.deliver(r.issue(putStop("c-3")))
		expectEqual(t, "corrections", r.gateway.InForce().Corrections, 3)
	})
}

func TestAgent_AnEmptyPolicyIsWhole(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		expectEqual(t, "before the first state", r.a.Whole(), false)
		r.sync()
		r.restart()
		expectEqual(t, "after a restart", r.a.Whole(), true)
	})
}

func TestAgent_StartsNothingWithoutItsSubscriptions(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		for _, subject := range []string{order.SubjectOrder, order.SubjectSuccession, order.SubjectVouched} {
			r.bus.broken = map[string]bool{subject: true}
			err := r.a.Start(t.Context(), func(_ context.Context, doing string, _ func()) { t.Error("it has started", doing) })
			r.expectError(err, errScripted.Error())
		}
	})
}

func TestAgent_ReportsAnUnusableFolderAndAnEndedLoop(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		r.removeFile("emergency")
		r.writeFile("emergency", nil)
		_, err := Open(r.a.cfg)
		r.expectError(err, "cannot create the folder")

		r.stop()
		synctest.Wait()
		ended := newCanceledContext()
		_, err = r.a.Trouble(ended)
		r.expectError(err, "canceled")
		_, _, err = r.a.Emergency(ended, nil, time.Now())
		r.expectError(err, "canceled")
		r.expectError(r.a.sendHeartbeat(ended, r.bus, time.Second), "canceled")
		r.expectError(r.a.compareErasures(ended, r.bus, new(erasureSync)), "canceled")
		expectEqual(t, "fetched", r.a.fetch(ended, r.bus, time.Second), false)
		expectEqual(t, "still refused", r.a.handIn(ended, r.bus, true), true)
		expectEqual(t, "messages", len(r.bus.sent), 0)
	})
}

func TestAgent_RechecksWhenSomethingChanges(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "a correction begins, and then the lease ends", func(t *testing.T, r *rig) {
		r.gateway.change = time.Now().Add(3 * time.Second)
		r.expectError(r.sendHeartbeat(), "")
		r.sleep(3 * time.Second)
		expectEqual(t, "rechecks before the change", r.gateway.rechecks.Load(), 0)
		r.sleep(time.Second)
		expectEqual(t, "rechecks after the change", r.gateway.rechecks.Load(), 1)
		r.expectWarnings()
		r.sleep(ringLease)
		expectEqual(t, "rechecks after the lease", r.gateway.rechecks.Load(), 2)
		r.expectWarnings("lost contact")
	})
}

func TestAgent_FollowsKeyRotations(t *testing.T) {
	t.Parallel()
	rotate := func(to order.Signer) []byte {
		s := order.Succession{N: 1, From: controlKey.Public(), To: to.Public(), Revision: 9, Head: order.Hash{9}}
		return must(order.SignSuccession(s, controlKey, to))
	}
	encode := func(rotations ...[]byte) string {
		return string(must(json.Marshal(order.Successions{Successions: rotations})))
	}
	const replaced = "signing key was replaced;"
	for name, c := range map[string]struct {
		answer, blocked string
		followed        bool
		warnings        []string
	}{
		"a rotation":        {encode(rotate(strangerKey)), "", true, []string{replaced}},
		"two successors":    {encode(rotate(strangerKey), rotate(emergencyKey)), "", true, []string{"only the first replacement", replaced}},
		"a failing disk":    {encode(rotate(strangerKey)), "successions.json", true, []string{replaced, "cannot store"}},
		"no rotation":       {encode(), "", false, []string{"does not trust"}},
		"an invalid answer": {"junk", "", false, []string{"ignored invalid", "does not trust"}},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			if c.blocked != "" {
				r.blockFile(c.blocked)
			}
			r.bus.answerInTurn(order.SubjectSuccessions, c.answer)
			expectEqual(t, "followed", r.a.fetchKeys(t.Context(), r.bus, time.Second), c.followed)
			expectEqual(t, "trouble", r.trouble() == untrusted, !c.followed)
			r.expectWarnings(c.warnings...)
		})
	}
	withSyncedRig(t, "an unknown key is reported once, until a valid lease", func(t *testing.T, r *rig) {
		for range 2 {
			r.a.fetchKeys(t.Context(), r.bus, time.Second)
		}
		r.expectWarnings("does not trust")
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "trouble", r.trouble(), "")
	})
}

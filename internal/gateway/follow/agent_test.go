package follow

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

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
		if ended := p.a.Do(t.Context(), func() { err = p.a.takeState(signed, nil, time.Now()) }); ended != nil {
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
			return must(order.Sign(order.Lease{Gateway: b.Gateway, Nonce: b.Nonce, Revision: 2, Head: heads[2], At: time.Now(), TTL: correction.Duration(ringLease)}, r.signer))
		}}, generous)
		if renewed := !a.Lease.Over(a.Clock.Mono()); err != nil || renewed != c.renewed || (len(a.resync) == 0) != c.renewed {
			t.Errorf("%+v: renewed: %t, requests for the state: %d, error: %v", c, renewed, len(a.resync), err)
		}
	}
}

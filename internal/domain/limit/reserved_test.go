package limit

import (
	"slices"
	"testing"
	"time"
)

// If a bucket is only full because of reservations, callers should try again soon; if it is
// used up, only after the window. Other gateways know the difference.
func TestReservedAndUsedAreToldApart(t *testing.T) {
	spec, k := Spec{5000, time.Hour}, Key{Rule: "c-1", Value: "u"}
	for _, n := range []int{1, 3} {
		w := newWorld(t, n, 1)
		w.pass(3*time.Second, nil)
		var grants []*Grant
		for range 200 {
			for _, g := range w.gws {
				if got, _, ok := g.l.Take(k, spec, g.l.Now(w.now), Ask{N: 1000, AtMost: true}); ok {
					grants = append(grants, &got)
				}
			}
			w.pass(20*time.Millisecond, nil)
		}
		w.pass(2*time.Second, nil)
		refused := func(when string, held bool) {
			t.Helper()
			for i, g := range w.gws {
				_, no, ok := g.l.Take(k, spec, g.l.Now(w.now), Ask{N: 1, AtMost: true, Last: true})
				if ok || no.Held != held || held != (no.Wait <= 2*time.Second) {
					t.Errorf("%d gateways, %s: gateway %d says %v %+v", n, when, i, ok, no)
				}
			}
		}
		refused("reserved", true)
		for _, g := range grants {
			g.Keep(g.l.Now(w.now)) // all of it was used
		}
		w.pass(2*time.Second, nil)
		refused("used", false)
	}
}

// Each request reserves all that is left and uses almost none of it, and the next one goes to another gateway at once.
func TestReserved_AnAlmostUnusedLimitIsNeverCalledUsedUp(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		spec, ask := Spec{250_000, 24 * time.Hour}, Ask{N: 300_000, AtMost: true, Least: 200}
		served := 0
		for deadline := w.now + int64(time.Minute); served < 30 && w.now < deadline; {
			l := w.hosts[1+served%2].l
			g, no, ok := l.Take(testKey, spec, w.now, ask)
			if !ok && !no.Share && !no.Held {
				w.t.Fatalf("after %d requests: %+v", served, no)
			}
			w.pass(networkStep*time.Duration(1+w.rng.IntN(4)), nil)
			if ok {
				g.Settle(w.now, 300)
				served++
			}
		}
		if served < 30 {
			w.t.Errorf("only %d requests were served", served)
		}
	})
}

func TestGrows_ARequestForAllThatIsLeftWaitsOnlyAFewRounds(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, 2)
	spec, ask := Spec{250_000, 24 * time.Hour}, Ask{N: 300_000, AtMost: true, Least: 200, Grows: true}
	for began := w.now; w.now-began < int64(100*time.Millisecond); w.pass(networkStep, nil) {
		if g, _, ok := w.hosts[0].l.Take(testKey, spec, w.now, ask); ok {
			checkEqual(t, "reserved at first", g.Reserved(), spec.Limit*7/8)
			g.Widen(w.now, ask.N)
			checkEqual(t, "reserved in the end", g.Reserved(), spec.Limit)
			return
		}
	}
	t.Error("the request is still waiting")
}

func TestReserved_QuotaThatNoRequestHasTakenIsNotUsedUp(t *testing.T) {
	t.Parallel()
	sender, b := newFleet(50, "gw-1")
	b.round, b.rest, b.used = sender.serial, 50, 50
	sender.l.touchLocked(b)
	words := sender.close(testStart)
	checkEqual(t, "messages", len(words), 1)

	f, _ := newFleet(0, "gw-1")
	f.hear(f.peers["gw-1"], &words[0].Counts[0], testStart)
	_, no := f.l.Look(testKey, testSpec, testStart, 50)
	checkEqual(t, "a request for that quota is told to retry soon", no.Held, true)
	_, no = f.l.Look(testKey, testSpec, testStart, 51)
	checkEqual(t, "a request for more is told to retry soon", no.Held, false)
}

// The control plane's copy of a gateway's counts does not tell reservations from use.
func TestReserved_ASilentGatewayKeepsItsReservationUntilItIsLost(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		spec := Spec{1000, time.Hour}
		holder, asker := w.hosts[len(w.hosts)-1], w.hosts[0]
		w.request(holder.l, "", spec, Ask{N: 1000, AtMost: true})
		isHeld := func() bool {
			w.saveAll()
			w.settle()
			w.burst(asker.l, 1, spec)
			_, no := asker.l.Look(testKey, spec, w.now, 1)
			return no.Held
		}
		w.pass(2*lost, nil)
		if !isHeld() {
			w.t.Error("the reservation of a long request counts as used")
		}
		holder.down = true
		if !isHeld() {
			w.t.Error("the reservation of a gateway that has just fallen silent counts as used")
		}
		w.pass(lost, nil)
		if isHeld() {
			w.t.Error("callers still wait for the reservation of a lost gateway")
		}
	})
}

func TestWords_LeaveRoomForReservedParts(t *testing.T) {
	t.Parallel()
	f, _ := newFleet(0)
	words := f.words(slices.Repeat([]Count{{N: 2, Reserved: 1}}, wordCounts/2+1), "", false)
	checkEqual(t, "counts in the first message", len(words[0].Counts), wordCounts/2)
	checkEqual(t, "messages", len(words), 2)
}

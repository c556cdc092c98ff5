package limit

import (
	"errors"
	"slices"
	"testing"
	"time"

	"andon/internal/domain/counts"
)

// restartAlone returns a node that has only what l has heard from other gateways.
func restartAlone(t *testing.T, l *Limiter, now int64) *Node {
	t.Helper()
	n := NewNode(New(), testSelf, now)
	wall, err := n.l.Recall(l.KeepHeard(l.Now(now), 77), now)
	if wall != 77 || err != nil {
		t.Fatalf("stored at %d: %v", wall, err)
	}
	return n
}

// recallClaim returns a node whose earlier process had heard this claim of gw-1.
func recallClaim(t *testing.T, c Count) (*Node, *bucket) {
	t.Helper()
	f, _ := newFleet(0, "gw-1")
	c.Hash, c.Window = testHash, testWindow
	f.hear(f.peers["gw-1"], &c, testStart)
	checkEqual(t, "changed", f.l.HeardChanged(), true)
	n := restartAlone(t, f.l, testStart)
	return n, n.l.bucket(testKey)
}

func TestRecall_AUsedLimitStaysUsedThroughRestarts(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		spec := Spec{10, time.Hour}
		checkEqual(w.t.(*testing.T), "admitted at one gateway", w.burst(w.hosts[1].l, 20, spec), 10)
		checkEqual(w.t.(*testing.T), "admitted at another", w.burst(w.hosts[2].l, 1, spec), 0)
		l := w.hosts[2].l
		for restart := range 2 {
			l = restartAlone(w.t.(*testing.T), l, w.now).l
			if _, no, ok := l.Take(testKey, spec, w.now, Ask{N: 1}); ok || no.Wait < 59*time.Minute {
				w.t.Errorf("after restart %d: admitted %t, %+v", restart+1, ok, no)
			}
		}
	})
}

func TestRecall_AReservationStaysAReservation(t *testing.T) {
	t.Parallel()
	n, _ := recallClaim(t, Count{N: 100, Reserved: 90})
	_, no, _ := n.l.Take(testKey, testSpec, testStart, Ask{N: 1})
	checkEqual(t, "denial", no, Denial{Wait: retrySoon, Held: true})
}

// In each row, gw-1 had announced a claim of 40, of which 10 were reserved.
func TestRecall_NothingCountsTwiceOrForTooLong(t *testing.T) {
	t.Parallel()
	adopt := func(holders ...counts.Holder) func(*Node) {
		return func(n *Node) { n.Adopt(&counts.Reply{Holders: holders}, testStart) }
	}
	speak := func(n *Node) {
		n.TakeWord(Word{Gateway: "gw-1", Boot: n.fleet.boot + "2", Round: 1, Parts: 1, Counts: []Count{{Hash: testHash, N: 33, Window: testWindow}}}, testStart)
	}
	for name, tc := range map[string]struct {
		then func(n *Node)
		want int64
	}{
		"nobody responds":                  {func(*Node) {}, 40},
		"the gateway speaks again":         {speak, 33},
		"the control plane has its count":  {adopt(saveCount("gw-1", 31)), 31},
		"the control plane has lost it":    {adopt(), 30},
		"it has stopped without any count": {adopt(counts.Holder{Name: "gw-1", Final: true}), 0},
		"a short downtime":                 {func(n *Node) { n.l.AgeRecalled(testWindow) }, 40},
		"a downtime of more than a window": {func(n *Node) { n.l.AgeRecalled(2 * testWindow) }, 0},
		"a new claim does not age":         {func(n *Node) { speak(n); n.l.AgeRecalled(2 * testWindow) }, 33},
	} {
		n, b := recallClaim(t, Count{N: 40, Reserved: 10})
		tc.then(n)
		checkEqual(t, name, b.othersLocked(testStart), tc.want)
	}
}

func TestRecall_TakesTheLargerOfTwoStoredClaims(t *testing.T) {
	t.Parallel()
	earlier, _ := recallClaim(t, Count{N: 40})
	for saved, want := range map[int64]int64{30: 40, 50: 50} {
		l, b := newBucket(0)
		NewNode(l, testSelf, testStart).Adopt(&counts.Reply{Holders: []counts.Holder{saveCount("gw-1", saved)}}, testStart)
		if _, err := l.Recall(earlier.l.KeepHeard(testStart, 1), testStart); err != nil {
			t.Fatal(err)
		}
		checkEqual(t, "claims", b.othersLocked(testStart), want)
	}
}

func TestRecall_TheControlPlaneReplacesAnAggregatorsSum(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	b.takeGrantLocked(entry{N: 40}, testStart)
	n := restartAlone(t, l, testStart)
	n.Adopt(&counts.Reply{Holders: []counts.Holder{saveCount("gw-1", 41)}}, testStart)
	checkEqual(t, "claims", n.l.bucket(testKey).othersLocked(testStart), 41)
}

func TestRecall_UsersOfOtherGatewaysKeepTheirPlaces(t *testing.T) {
	t.Parallel()
	n, b := recallClaim(t, Count{N: testSpec.Limit, Values: []uint64{testUser}})
	for user, want := range map[string]bool{"u-1": true, "u-2": false} {
		_, _, ok := n.l.Take(testKey, testSpec, testStart, Ask{Each: true, Value: user})
		checkEqual(t, user+" is admitted", ok, want)
	}
	n.l.AgeRecalled(2 * testWindow)
	checkEqual(t, "counted after the window", b.seenLocked(testUser, testStart, nil), false)
}

func TestRecall_RefusesADamagedFile(t *testing.T) {
	t.Parallel()
	n, _ := recallClaim(t, Count{N: 40})
	data := n.l.KeepHeard(testStart, 1)
	for i := range data {
		flipped := slices.Clone(data)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{data[:i], flipped} {
			l := New()
			if _, err := l.Recall(damaged, testStart); !errors.Is(err, ErrBroken) || l.Len() > 0 {
				t.Fatalf("damage at byte %d: %d buckets, %v", i, l.Len(), err)
			}
		}
	}
	checkEqual(t, "the file after the window", n.l.KeepHeard(testStart+2*int64(testWindow), 1), nil)
}

package limit

import (
	"strconv"
	"testing"
)

var testUser = value(testKey.Rule, "u-1")

func takeUser(l *Limiter, user string, now int64) Grant {
	g, _, _ := l.Take(testKey, testSpec, now, Ask{Each: true, Value: user})
	return g
}

func TestDistinct_AValueCountsAgainAfterItsWindow(t *testing.T) {
	t.Parallel()
	for after, isNew := range map[int64]bool{0: false, (steps - 1) * second: false, steps * second: true} {
		l, b := newBucket(0)
		takeUser(l, "u-1", testStart)
		g := takeUser(l, "u-1", testStart+after)
		checkEqual(t, "is new", g.value != 0, isNew)
		checkEqual(t, "counted", b.sum, 1)
		checkEqual(t, "counted in the current step", b.ring[b.step%steps], 1)
	}
}

func TestDistinct_FreeTakesBackOnlyAFirstVisit(t *testing.T) {
	t.Parallel()
	const later = testStart + steps*second
	for name, tc := range map[string]struct {
		meanwhile func(l *Limiter, b *bucket)
		want      int64
	}{
		"nothing happened":         {func(*Limiter, *bucket) {}, 0},
		"the user came again":      {func(l *Limiter, _ *bucket) { takeUser(l, "u-1", testStart) }, 1},
		"the window has passed":    {func(l *Limiter, _ *bucket) { takeUser(l, "u-2", later) }, 1},
		"another gateway has them": {func(_ *Limiter, b *bucket) { b.heardLocked(testUser, true, true, testStart, later) }, 0},
	} {
		l, b := newBucket(0)
		g := takeUser(l, "u-1", testStart)
		tc.meanwhile(l, b)
		g.Free(testStart)
		checkEqual(t, name, b.sum, tc.want)
	}
}

func TestDistinct_AValueOfAnotherGateway(t *testing.T) {
	t.Parallel()
	const fresh = int64(testWindow) / 8 * 7
	for name, tc := range map[string]struct {
		left       int64
		seen, told bool
	}{
		"recently seen":   {fresh, true, false},
		"needs a renewal": {fresh - 1, true, true},
		"expired":         {0, false, false},
	} {
		_, b := newBucket(0)
		b.heardLocked(testUser, true, false, testStart, testStart+tc.left)
		checkEqual(t, name, b.seenLocked(testUser, testStart, nil), tc.seen)
		checkEqual(t, name+": announced", len(b.set.tell) == 1, tc.told)
	}
}

func TestDistinct_TellsTheAggregatorOfAVisitOncePerStep(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		turn  *turn
		after int64
		told  int
	}{
		"in a new step":    {&turn{source: fromAggregator}, second, 1},
		"in the same step": {&turn{source: fromAggregator}, 0, 0},
		"in a small fleet": {&turn{source: fromRounds}, second, 0},
		"without a fleet":  {nil, second, 0},
	} {
		l, b := newBucket(0)
		takeUser(l, "u-1", testStart)
		b.set.tell = nil
		b.unsaved = false
		l.turn.Store(tc.turn)
		takeUser(l, "u-1", testStart+tc.after)
		checkEqual(t, name, len(b.set.tell), tc.told)
		checkEqual(t, name+": needs saving", b.unsaved, tc.after > 0)
	}
}

func TestDistinct_OneOfTwoGatewaysKeepsAValue(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after          int64
		counts, yields bool
		own            int64
		known          int
	}{
		"the other sorts first":  {second, true, true, 0, 1},
		"this one sorts first":   {second, true, false, 1, 0},
		"the other only saw it":  {second, false, true, 1, 0},
		"it has expired here":    {steps * second, true, false, 0, 1},
		"expired, and only seen": {steps * second, false, false, 0, 0},
	} {
		l, b := newBucket(0)
		takeUser(l, "u-1", testStart)
		now := testStart + tc.after
		b.advanceLocked(now)
		b.heardLocked(testUser, tc.counts, tc.yields, now, now+int64(testWindow))
		checkEqual(t, name+": counted here", b.ring[b.step%steps], tc.own)
		checkEqual(t, name+": total", b.sum, tc.own)
		checkEqual(t, name+": counted there", len(b.set.known), tc.known)
	}
}

func TestDistinct_ForgetsExpiredValues(t *testing.T) {
	t.Parallel()
	for expired, want := range map[int]int{64: 65, 65: 1} {
		l, b := newBucket(0)
		for i := range expired {
			takeUser(l, strconv.Itoa(i), testStart)
		}
		takeUser(l, "u-1", testStart+steps*second)
		checkEqual(t, "stored values", len(b.set.own), want)
	}

	s := set{known: map[uint64]int64{1: testStart, 2: testStart + 1}}
	s.tidyKnown(testStart)
	checkEqual(t, "values of other gateways", s.known, map[uint64]int64{2: testStart + 1})
}

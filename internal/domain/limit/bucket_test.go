package limit

import (
	"crypto/sha256"
	"math"
	"reflect"
	"testing"
	"time"

	"andon/internal/domain/counts"
)

// Most tests of single rules use one bucket, whose window has steps of exactly one second.
const (
	second     = int64(time.Second)
	testWindow = (steps - 1) * time.Second
	testStart  = 1000 * second
)

var (
	testKey  = Key{Rule: "c-1"}
	testHash = testKey.Hash()
	testSpec = Spec{Limit: 100, Window: testWindow}
)

// newBucket returns a limiter whose bucket testKey has counted n at testStart.
func newBucket(n int64) (*Limiter, *bucket) {
	l := New()
	b := l.bucket(testKey)
	b.fitLocked(testSpec, testStart)
	if n > 0 {
		b.countLocked(n)
	}
	return l, b
}

func checkEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestKey_SeparatesCallers(t *testing.T) {
	t.Parallel()
	checkEqual(t, "key", Caller("c", "k", "acme"), Key{Rule: "c", Value: "k", By: ByKey})
	checkEqual(t, "org", Caller("c", "", "acme"), Key{Rule: "c", Value: "acme", By: ByOrg})
	checkEqual(t, "anonymous", Caller("c", "", ""), Key{Rule: "c"})
	checkEqual(t, "user of an org", User("c", "u", "acme", "k"), Key{"c", "u", ByOrgUser, "acme"})
	checkEqual(t, "user of a key", User("c", "u", "", "k"), Key{"c", "u", ByKeyUser, "k"})
	checkEqual(t, "other user", User("c", "u", "", ""), Key{Rule: "c", Value: "u"})

	hashes := map[Hash]bool{}
	keys := []Key{{"c", "u", ByValue, ""}, {"c", "u", ByKey, ""}, {"c", "u", ByOrgUser, "acme"}, {"c", "u", ByOrgUser, "globex"}}
	for _, k := range keys {
		hashes[k.Hash()] = true
	}
	checkEqual(t, "different hashes", len(hashes), len(keys))
}

func TestPromptNeeds(t *testing.T) {
	t.Parallel()
	for metric, want := range map[string]int64{"input_tokens": 7, "total_tokens": 7, "output_tokens": 0} {
		checkEqual(t, metric, PromptNeeds(metric, 7), want)
	}
}

func TestTake_Amounts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		used     int64
		ask      Ask
		ok       bool
		reserved int64
		held     bool
	}{
		"all that is left":               {90, Ask{N: 10}, true, 10, false},
		"one more":                       {90, Ask{N: 11}, false, 0, false},
		"an estimate that fits":          {90, Ask{N: 5, AtMost: true}, true, 5, true},
		"a larger estimate":              {90, Ask{N: 50, AtMost: true, Least: 10}, true, 10, true},
		"whose certain part is too much": {90, Ask{N: 50, AtMost: true, Least: 11}, false, 0, false},
		"an estimate with nothing left":  {100, Ask{N: 5, AtMost: true}, false, 0, false},
		"nothing, over the limit":        {120, Ask{}, true, 0, true},
	} {
		l, b := newBucket(tc.used)
		g, _, ok := l.Take(testKey, testSpec, testStart, tc.ask)
		if ok != tc.ok || g.Reserved() != tc.reserved || g.held != tc.held || b.sum != tc.used+tc.reserved {
			t.Errorf("%s: admitted %t with %+v, and %d are counted", name, ok, g, b.sum)
		}
		checkEqual(t, name+": changed", l.Changed(), tc.reserved > 0)
	}
}

func TestTake_AnEstimateWaitsOnlyForItsCertainPart(t *testing.T) {
	t.Parallel()
	l, _ := newBucket(10)
	now := testStart + 20*second
	l.Take(testKey, testSpec, now, Ask{N: 90})
	_, no, _ := l.Take(testKey, testSpec, now, Ask{N: 50, AtMost: true, Least: 10})
	checkEqual(t, "an estimate", no.Wait, 44*time.Second)
	_, no, _ = l.Take(testKey, testSpec, now, Ask{N: 50})
	checkEqual(t, "an exact amount", no.Wait, 64*time.Second)
	checkEqual(t, "wake-ups of the fleet", len(l.waiting), 0)
}

func TestTake_ANewWindowKeepsTheCounts(t *testing.T) {
	t.Parallel()
	l, _ := newBucket(0)
	user := Ask{Each: true, Value: "u-1"}
	l.Take(testKey, testSpec, testStart, user)
	shorter := Spec{Limit: 1, Window: testWindow / 2}
	if _, _, ok := l.Take(testKey, shorter, testStart, user); !ok {
		t.Error("the counted user is refused")
	}
	for after, want := range map[int64]int64{31 * second: 0, 32 * second: 1} {
		l, _ := newBucket(1)
		l.Look(testKey, shorter, testStart, 1)
		status, _ := l.Look(testKey, shorter, testStart+after, 1)
		checkEqual(t, "left", status.Remaining, want)
	}
	status, _ := l.Look(testKey, Spec{Limit: 5}, testStart, 1)
	checkEqual(t, "without a window", status, Status{Limit: 5, Remaining: 4})
}

func TestSettle(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ after, used, want int64 }{
		"less":                        {0, 4, 4 + 20},
		"more":                        {0, 15, 15 + 20},
		"unknown usage":               {0, -1, 10 + 20},
		"in the window's last step":   {(steps - 1) * second, 4, 4 + 20},
		"after the window has passed": {steps * second, 4, 20},
	} {
		l, b := newBucket(0)
		g, _, _ := l.Reserve(testKey, testSpec, testStart, 10, true)
		now := testStart + tc.after
		l.Reserve(testKey, testSpec, now, 20, false)
		g.Settle(now, tc.used)
		checkEqual(t, name, b.sum, tc.want)
	}
}

func TestSettle_ChangesNothingElse(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	g, _, _ := l.Reserve(testKey, testSpec, testStart, 10, true)
	l.Changed()
	g.Keep(testStart)
	g.Keep(testStart)
	if b.held != 0 || b.reserved != 0 || l.Changed() {
		t.Errorf("after keeping an estimate twice, %d calls hold %d", b.held, b.reserved)
	}

	l, b = newBucket(0)
	g, _, _ = l.Take(testKey, testSpec, testStart, Ask{Each: true, Value: "u-1"})
	g.Settle(testStart, 30)
	checkEqual(t, "distinct values", b.sum, 1)

	l, b = newBucket(0)
	place, _, _ := l.Reserve(testKey, Spec{Limit: 5}, testStart, 1, false)
	place.Free(testStart)
	place.Free(testStart)
	checkEqual(t, "places", b.sum, 0)
}

func TestGrant_ZeroValueReservesNothing(t *testing.T) {
	t.Parallel()
	var g Grant
	g.Widen(testStart, 5)
	g.Settle(testStart, 5)
	if !g.Extend(testStart, 5, 5) || !g.IsAlone() || g.Room(testStart) != 0 || g.Reserved() != 0 {
		t.Errorf("got %+v", g)
	}
}

func TestExtend(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		need, want int64
		ok         bool
		reserved   int64
	}{
		"what it has":       {10, 20, true, 10},
		"one more":          {11, 20, true, 20},
		"all that is left":  {30, 50, true, 30},
		"more than is left": {31, 50, false, 10},
	} {
		l, b := newBucket(70)
		g, _, _ := l.Reserve(testKey, testSpec, testStart, 10, true)
		checkEqual(t, name+": room", g.Room(testStart), 30)
		checkEqual(t, name, g.Extend(testStart, tc.need, tc.want), tc.ok)
		checkEqual(t, name+": counted", b.sum, 70+tc.reserved)
	}
}

func TestWiden_OnlyRaisesAnUnsettledEstimate(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	settled, _, _ := l.Reserve(testKey, testSpec, testStart, 10, true)
	checkEqual(t, "the first call is alone", settled.IsAlone(), true)
	g, _, _ := l.Reserve(testKey, testSpec, testStart, 10, true)
	checkEqual(t, "the second call is alone", g.IsAlone(), false)
	settled.Keep(testStart)
	settled.Widen(testStart, 50)
	checkEqual(t, "a settled reservation", settled.Reserved(), 10)

	for _, counted := range []int64{80, 5} { // The limit is reached, and then exceeded.
		b.countLocked(counted)
		g.Widen(testStart+second, 50)
		if g.Reserved() != 10 || g.step != testStart/second {
			t.Errorf("with nothing left: %+v", g)
		}
	}
}

func TestResume_TrustsOnlyWhatWasRestored(t *testing.T) {
	t.Parallel()
	const step = testStart / second
	for name, tc := range map[string]struct{ step, at, wantStep, wantAmount int64 }{
		"reserved when it was stored": {step - 1, testStart, step - 1, 7},
		"reserved afterwards":         {step - 1, testStart + 1, step, 0},
		"in the oldest step":          {step - steps + 1, 0, step - steps + 1, 7},
		"before the window":           {step - steps, 0, step, 0},
		"in a future step":            {step + 1, 0, step, 0},
	} {
		l, b := newBucket(1)
		l.restored = testStart
		for i := range b.ring {
			b.ring[i] = 7
		}
		ticket := Ticket{Bucket: testHash, Window: int64(time.Hour), Step: tc.step, Amount: 10, At: tc.at}
		l.Resume(&ticket, testStart)
		checkEqual(t, name, [2]int64{ticket.Step, ticket.Amount}, [2]int64{tc.wantStep, tc.wantAmount})
	}

	l := New()
	g := l.Resume(&Ticket{Bucket: testHash, Window: int64(testWindow), Step: step, Amount: 10}, testStart)
	g.Settle(testStart, 30)
	checkEqual(t, "the window of a new bucket", g.b.spec.Window, testWindow)
	checkEqual(t, "its count", g.b.sum, 30)

	young := bucket{ring: new([steps]int64), step: 1}
	checkEqual(t, "a negative step", young.countedInLocked(-1, 5), 0)
}

func TestLook(t *testing.T) {
	t.Parallel()
	const now = testStart + 10*second
	for name, tc := range map[string]struct {
		used   int64
		others []claim
		window time.Duration
		want   Status
		wait   time.Duration
	}{
		"empty":               {0, nil, testWindow, Status{100, 100, 0}, 0},
		"just enough":         {90, nil, testWindow, Status{100, 10, 54 * time.Second}, 0},
		"too little":          {91, nil, testWindow, Status{100, 9, 54 * time.Second}, 54 * time.Second},
		"another gateway":     {0, []claim{{n: 95, until: now + 5*second}}, testWindow, Status{100, 5, 5 * time.Second}, 5 * time.Second},
		"an emptied claim":    {0, []claim{{until: now + second}}, testWindow, Status{100, 100, 0}, 0},
		"a claim that ends":   {0, []claim{{n: 95, until: now}}, testWindow, Status{100, 100, 0}, 0},
		"concurrent requests": {50, []claim{{n: 45, until: math.MaxInt64}}, 0, Status{100, 5, 0}, retrySoon},
	} {
		l, b := newBucket(tc.used)
		b.others = tc.others
		status, no := l.Look(testKey, Spec{100, tc.window}, now, 10)
		checkEqual(t, name, status, tc.want)
		checkEqual(t, name+": wait", no.Wait, tc.wait)
	}
	status, _ := New().Look(testKey, testSpec, now, 10)
	checkEqual(t, "an unknown bucket", status, Status{100, 100, 0})

	l := New()
	l.Reserve(testKey, testSpec, 0, 1, false)
	status, _ = l.Look(testKey, testSpec, 10*second, 1)
	checkEqual(t, "counted in the very first step", status.Reset, 54*time.Second)
}

func TestDenial_Wait(t *testing.T) {
	t.Parallel()
	const expiry = testStart + steps*second
	saved := []claim{{n: 100, until: testStart + 9*second, parts: []counts.Part{{N: 10, Until: testStart + 3*second}, {N: 90, Until: testStart + 9*second}}}}
	for name, tc := range map[string]struct {
		used, reserved int64
		others         []claim
		now, n         int64
		want           Denial
	}{
		"it fits by now":             {90, 0, nil, testStart, 10, Denial{Wait: shareWait}},
		"reservations are enough":    {100, 10, nil, expiry - 2*second, 10, Denial{Wait: retrySoon, Held: true}},
		"reservations are too few":   {100, 9, nil, expiry - 2*second, 10, Denial{Wait: 2 * time.Second, Most: testWindow}},
		"counts expire as soon":      {100, 10, nil, expiry - second, 10, Denial{Wait: time.Second, Most: testWindow}},
		"a saved claim's first part": {0, 0, saved, testStart, 10, Denial{Wait: 3 * time.Second, Most: testWindow}},
		"its second part":            {0, 0, saved, testStart, 11, Denial{Wait: 9 * time.Second, Most: testWindow}},
		"a claim without an end":     {0, 0, []claim{{n: 100, until: math.MaxInt64}}, testStart, 1, Denial{Wait: testWindow, Most: testWindow}},
	} {
		_, b := newBucket(tc.used)
		b.reserved = tc.reserved
		b.others = tc.others
		b.advanceLocked(tc.now)
		checkEqual(t, name, b.waitLocked(tc.now, tc.n), tc.want)
	}
}

func TestDenial_IsDueOnlyNearThePromisedTime(t *testing.T) {
	t.Parallel()
	const expiry = testStart + steps*second
	for name, tc := range map[string]struct {
		promised, now int64
		due           bool
	}{
		"no promise":             {0, expiry - 1, false},
		"a step after a promise": {expiry - second - steps, expiry - 1, true},
		"longer after it":        {expiry - second - steps - 1, expiry - 1, false},
	} {
		_, b := newBucket(100)
		b.promised = tc.promised
		checkEqual(t, name, b.waitLocked(tc.now, 1).Due, tc.due)
	}
	for name, tc := range map[string]struct{ promised, now, want int64 }{
		"the wait is cut to the window": {testStart, testStart, testStart + int64(testWindow)},
		"an earlier promise stands":     {testStart + 1, testStart, testStart + 1},
		"the wait is just the window":   {0, testStart + second, 0},
	} {
		_, b := newBucket(100)
		b.promised = tc.promised
		b.waitLocked(tc.now, 1)
		checkEqual(t, name, b.promised, tc.want)
	}
}

func TestDenial_And(t *testing.T) {
	t.Parallel()
	first := Denial{Wait: time.Minute, Most: time.Hour}
	longer := Denial{Wait: time.Hour, Held: true}
	checkEqual(t, "a longer wait", first.And(longer), longer)
	checkEqual(t, "an equal wait", first.And(Denial{Wait: time.Minute, Held: true}), first)
	checkEqual(t, "retry without a window", longer.RetryAfter(), time.Hour)
}

func TestSweep(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change          func(b *bucket)
		inForce         bool
		kept, announced bool
	}{
		"empty":                        {func(*bucket) {}, true, false, false},
		"with a count":                 {func(b *bucket) { b.countLocked(1) }, true, true, false},
		"with an announced count":      {func(b *bucket) { b.sum, b.told = 1, 1 }, true, true, false},
		"with an estimate":             {func(b *bucket) { b.held, b.last = 1, testStart-longest }, true, true, false},
		"with a forgotten estimate":    {func(b *bucket) { b.held, b.last = 1, testStart-longest-1 }, true, false, false},
		"just used, and empty":         {func(b *bucket) { b.last = testStart }, true, false, false},
		"with another gateway's claim": {func(b *bucket) { b.others = []claim{{n: 1, until: testStart + 1}} }, true, true, false},
		"with unused quota":            {func(b *bucket) { b.rest = 1 }, true, true, false},
		"others think it has a count":  {func(b *bucket) { b.told = 1 }, true, true, true},
		"about to be announced":        {func(b *bucket) { b.dirty = true }, true, true, true},
		"of an ended correction":       {func(b *bucket) { b.countLocked(1) }, false, false, false},
		"of an unknown correction":     {func(b *bucket) { b.sum, b.key = 1, Key{} }, false, true, false},
		"with a running request":       {func(b *bucket) { b.sum, b.spec = 1, Spec{} }, false, true, false},
	} {
		l, b := newBucket(0)
		l.turn.Store(new(turn))
		tc.change(b)
		l.Sweep(testStart, func(string) bool { return tc.inForce })
		checkEqual(t, name+": kept", l.Len() == 1, tc.kept)
		checkEqual(t, name+": announced", b.dirty, tc.announced)
	}
}

func TestUsed_LeavesOutADeletedBucket(t *testing.T) {
	t.Parallel()
	l, b := newBucket(5)
	b.gone = true
	checkEqual(t, "uses", l.Used(testStart, func(string) bool { return true }, 1), map[string]Use{})
}

// Gateways of all releases, and their stored files, identify a bucket by this hash.
func TestKey_HashStaysTheSame(t *testing.T) {
	t.Parallel()
	for text, k := range map[string]Key{
		"c\x00u":                 {Rule: "c", Value: "u"},
		"\x00\x03c\x00u\x00acme": User("c", "u", "acme", ""),
	} {
		sum := sha256.Sum256([]byte(text))
		checkEqual(t, "hash", k.Hash(), Hash(sum[:16]))
	}
}

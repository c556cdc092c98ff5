package limit

import (
	"math"
	"testing"
	"time"
)

// newFleet returns the gateway gw-5, whose bucket has counted n. It has run for a minute, and has opened round 10.
// The peers have closed round 9.
func newFleet(n int64, peers ...string) (*Fleet, *bucket) {
	l, b := newBucket(n)
	f := NewFleet(l, "gw-5", "boot", testStart)
	f.lived += 60 * second
	f.since = f.lived
	f.begun = true
	f.round = 10
	f.spoken = 9
	for _, name := range peers {
		f.peers[name] = &peer{name: name, boot: f.boot, live: true, heard: f.lived, round: 9}
	}
	f.open()
	return f, b
}

func TestFleet_HearsOnlyValidCounts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		count Count
		want  int64
	}{
		"a new amount":    {Count{N: 9, Window: time.Hour}, 9},
		"nothing":         {Count{Window: time.Hour}, 0},
		"negative":        {Count{N: -1}, 5},
		"largest":         {Count{N: maxCount}, maxCount},
		"too large":       {Count{N: maxCount + 1}, 5},
		"negative window": {Count{N: 9, Window: -1}, 5},
		"longest window":  {Count{N: 9, Window: maxWindow}, 9},
		"window too long": {Count{N: 9, Window: maxWindow + 1}, 5},
		"most values":     {Count{N: 9, Values: make([]uint64, wordValues)}, 9},
		"too many values": {Count{N: 9, Values: make([]uint64, wordValues+1)}, 5},
	} {
		f, b := newFleet(0, "gw-1")
		p := f.peers["gw-1"]
		b.others = []claim{{n: 100, until: math.MaxInt64}} // from an aggregator
		f.hear(p, &Count{Hash: testHash, N: 5}, testStart)
		tc.count.Hash = testHash
		f.hear(p, &tc.count, testStart)
		checkEqual(t, name, b.othersLocked(testStart)-100, tc.want)
		checkEqual(t, name+": has a claim", len(b.others) == 2, tc.want > 0)
		checkEqual(t, name+": needs announcing", b.dirty, len(tc.count.Values) == wordValues)
	}
}

func TestFleet_StoresNothingForAnEmptyClaim(t *testing.T) {
	t.Parallel()
	f, b := newFleet(0, "gw-1")
	f.hear(f.peers["gw-1"], &Count{Hash: Hash{1}}, testStart)
	f.hear(f.peers["gw-1"], &Count{Hash: testHash}, testStart)
	checkEqual(t, "buckets", f.l.Len(), 1)
	checkEqual(t, "claims", b.others, nil)
}

func TestFleet_RecoversItsOwnCounts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		count Count
		want  int64
	}{
		"more than it has": {Count{N: 9, Window: time.Hour}, 9},
		"as much":          {Count{N: 5, Window: time.Hour}, 5},
		"less":             {Count{N: 4, Window: time.Hour}, 5},
		"largest":          {Count{N: maxCount, Window: time.Hour}, maxCount},
		"too large":        {Count{N: maxCount + 1, Window: time.Hour}, 5},
		"shortest window":  {Count{N: 9, Window: time.Second}, 9},
		"window too short": {Count{N: 9, Window: time.Second - 1}, 5},
		"longest window":   {Count{N: 9, Window: maxWindow}, 9},
		"window too long":  {Count{N: 9, Window: maxWindow + 1}, 5},
	} {
		f, b := newFleet(5)
		tc.count.Hash = testHash
		f.recover([]Count{tc.count, {Hash: Hash{1}, Window: time.Hour}}, testStart)
		checkEqual(t, name, b.sum, tc.want)
		checkEqual(t, name+": changed", f.l.Changed(), tc.want > 5)
		checkEqual(t, name+": buckets", f.l.Len(), 1)
	}
	for name, tc := range map[string]struct {
		change func(b *bucket)
		sum    int64
		window time.Duration
	}{
		"an empty bucket keeps its window": {func(*bucket) {}, 9, testWindow},
		"running requests stay as counted": {func(b *bucket) { b.spec, b.sum = Spec{}, 1 }, 1, 0},
		"a deleted bucket":                 {func(b *bucket) { b.gone = true }, 0, testWindow},
	} {
		f, b := newFleet(0)
		tc.change(b)
		f.recover([]Count{{Hash: testHash, N: 9, Window: time.Hour}}, testStart)
		checkEqual(t, name, Spec{b.sum, b.spec.Window}, Spec{tc.sum, tc.window})
	}
}

func TestFleet_ReturnsOnlyAGatewaysOwnWindowedCounts(t *testing.T) {
	t.Parallel()
	f, b := newFleet(0, "gw-1", "gw-2")
	p := f.peers["gw-1"]
	checkEqual(t, "without claims", f.held(p, testStart), nil)
	b.others = []claim{
		{of: p, n: 1, window: time.Hour, until: testStart + 1},
		{of: p, n: 2, window: time.Hour, until: testStart},
		{of: p, n: 3, until: math.MaxInt64},
		{of: f.peers["gw-2"], n: 4, window: time.Hour, until: testStart + 1},
		{of: f.peers["gw-2"], n: 5, until: math.MaxInt64},
	}
	checkEqual(t, "returned counts", f.held(p, testStart)[0].Counts, []Count{{Hash: testHash, N: 1, Window: time.Hour}})

	f.forget(p)
	checkEqual(t, "claims without the lost gateway's places", b.othersLocked(testStart), 1+4+5)
}

func TestOpen_TakesItsPartOncePerRound(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		turn       turn
		left, want int64
	}{
		"rounded up":       {turn{serial: 2, n: 3, open: true}, 15, 5 + 4},
		"rounded down":     {turn{serial: 2, n: 3, rank: 1, open: true}, 15, 5 + 3},
		"a closed round":   {turn{serial: 2, n: 3}, 15, 5},
		"the same round":   {turn{serial: 1, n: 3, open: true}, 15, 5},
		"nothing is spare": {turn{serial: 2, n: 3, open: true}, -10, 5},
	} {
		b := bucket{round: 1, rest: 5}
		b.openLocked(&tc.turn, tc.left)
		checkEqual(t, name, b.rest, tc.want)
	}
}

func TestFleet_KeepsOneClaimForEachGateway(t *testing.T) {
	t.Parallel()
	f, b := newFleet(0, "gw-1", "gw-2")
	for _, step := range []struct {
		from     string
		n, total int64
	}{{"gw-1", 5, 5}, {"gw-1", 6, 6}, {"gw-2", 1, 7}, {"gw-1", 0, 1}} {
		f.hear(f.peers[step.from], &Count{Hash: testHash, N: step.n}, testStart)
		checkEqual(t, "running requests a day later", b.othersLocked(testStart+longest), step.total)
	}
	checkEqual(t, "claims", len(b.others), 1)

	f.hear(f.peers["gw-2"], &Count{Hash: testHash, N: 1, Window: testWindow}, testStart)
	checkEqual(t, "a count in its window's last step", b.othersLocked(testStart+steps*second), 1)
	checkEqual(t, "a count after that", b.othersLocked(testStart+steps*second+1), 0)
}

func TestFleet_LeavesASharedValueToTheFirstName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]int64{"gw-1": 0, "gw-9": 1} {
		f, b := newFleet(1, name)
		b.addLocked(testUser)
		f.hear(f.peers[name], &Count{Hash: testHash, N: 1, Window: testWindow, Values: []uint64{testUser}}, testStart)
		checkEqual(t, "counted beside "+name, b.sum, want)
	}
}

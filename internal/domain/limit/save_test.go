package limit

import (
	"strconv"
	"testing"
	"time"

	"andon/internal/domain/counts"
)

func TestTakeUnsaved(t *testing.T) {
	t.Parallel()
	l := New()
	for i, window := range []time.Duration{counts.MinWindow - 1, counts.MinWindow, testWindow} {
		l.Reserve(Key{Rule: strconv.Itoa(i)}, Spec{100, window}, testStart, 5, false)
	}
	l.Reserve(testKey, testSpec, testStart, 0, true)
	checkEqual(t, "changed buckets", len(l.TakeUnsaved(testStart, false)), 2)
	checkEqual(t, "without a change", l.TakeUnsaved(testStart, false), nil)
	checkEqual(t, "all buckets with counts", len(l.TakeUnsaved(testStart, true)), 2)

	const now = testStart + (steps-1)*second
	l.Reserve(testKey, testSpec, testStart, 3, false)
	l.Reserve(testKey, testSpec, now, 4, false)
	want := counts.Record{Bucket: testHash, Rule: "c-1", Window: testWindow, Parts: []counts.Part{{N: 3, Until: 1000}, {N: 4, Until: 64_000}}}
	checkEqual(t, "after a change", l.TakeUnsaved(now, false), counts.Records{want})
}

func TestTakeUnsaved_ListsDistinctValuesUnlessTheyAreTooMany(t *testing.T) {
	t.Parallel()
	const now = testStart + steps*second
	l, b := newBucket(0)
	checkEqual(t, "an unused bucket", b.describeLocked(testStart).Total(), 0)
	takeUser(l, "u-0", testStart)
	takeUser(l, "u-1", now)
	b.countLocked(counts.MaxValues - 1)
	checkEqual(t, "values", b.describeLocked(now).Values, []counts.Value{{Hash: testUser, Until: 64_000}})
	b.countLocked(1)
	checkEqual(t, "parts", b.describeLocked(now).Parts, []counts.Part{{N: counts.MaxValues + 1, Until: 64_000}})
}

func TestListPeers_HandsInTheClaimsOfSilentGateways(t *testing.T) {
	t.Parallel()
	listed := []counts.Holder{{Name: "gw-1"}}
	withClaim := []counts.Holder{{Name: "gw-1", Records: counts.Records{{Bucket: testHash, Window: counts.MinWindow, Parts: []counts.Part{{N: 5, Until: 1}}}}}}
	for name, tc := range map[string]struct {
		change func(p *peer, c *claim)
		live   []string
		silent []counts.Holder
	}{
		"silent":              {func(*peer, *claim) {}, nil, withClaim},
		"live":                {func(p *peer, _ *claim) { p.live = true }, []string{"gw-1"}, nil},
		"live, but no counts": {func(p *peer, _ *claim) { p.live, p.round = true, 0 }, nil, withClaim},
		"a short window":      {func(_ *peer, c *claim) { c.window-- }, nil, listed},
		"an expired claim":    {func(_ *peer, c *claim) { c.until-- }, nil, listed},
		"a saved claim":       {func(p *peer, _ *claim) { p.boot = savedBoot }, nil, listed},
		"an aggregator's sum": {func(_ *peer, c *claim) { c.of = nil }, nil, listed},
		"forgotten":           {func(p *peer, c *claim) { p.heard, c.until = 0, 0 }, nil, nil},
		"it only said hello":  {func(p *peer, c *claim) { p.round, c.until = 0, 0 }, nil, nil},
		"a namesake":          {func(p *peer, _ *claim) { p.name = "gw-5/twin" }, nil, nil},
		"an earlier process":  {func(p *peer, _ *claim) { p.name = testSelf.Name }, nil, nil},
	} {
		l, b := newBucket(0)
		n := NewNode(l, testSelf, testStart)
		p := &peer{name: "gw-1", heard: 1, round: 1}
		b.others = []claim{{of: p, n: 5, window: counts.MinWindow, until: testStart + 1}}
		tc.change(p, &b.others[0])
		n.fleet.peers[p.name] = p
		live, silent := n.ListPeers(testStart)
		checkEqual(t, name+": live", live, tc.live)
		checkEqual(t, name+": silent", silent, tc.silent)
	}

	a := newLeader()
	a.heardAt = map[string]int64{"gw-1": testStart - int64(Silent), "gw-2": testStart - int64(Silent) - 1, testSelf.Name: testStart}
	live, _ := a.ListPeers(testStart)
	checkEqual(t, "live at the aggregator", live, []string{"gw-1"})
}

func TestFinish_ReturnsUnusedQuota(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(f *Fleet)
		rounds []uint64
	}{
		"in an open round":   {func(*Fleet) {}, []uint64{10}},
		"in a closed round":  {func(f *Fleet) { f.closed = true }, []uint64{11}},
		"alone":              {func(f *Fleet) { clear(f.peers) }, nil},
		"without any counts": {func(f *Fleet) { f.l.hashed.Clear() }, nil},
	} {
		f, b := newFleet(5, "gw-1")
		b.round = f.serial
		b.rest = 9
		b.used = 9
		f.l.touchLocked(b)
		tc.change(f)
		var rounds []uint64
		for _, w := range (&Node{l: f.l, fleet: f}).Finish(testStart).Words {
			rounds = append(rounds, w.Round)
			checkEqual(t, name+": claim", w.Counts[0].N, 5)
		}
		checkEqual(t, name, rounds, tc.rounds)
	}

	n, b := newMember()
	b.countLocked(5)
	b.rest = 9
	b.expires = testStart + second
	checkEqual(t, "claim at the aggregator", n.Finish(testStart).Messages[0].Entries[0].N, 5)
}

func saveCount(name string, n int64) counts.Holder {
	return counts.Holder{Name: name, Records: counts.Records{{Bucket: testHash, Window: testWindow, Parts: []counts.Part{{N: n, Until: 5000}}}}}
}

// In each row, gw-1 has announced a claim of 40.
func TestAdopt_ReplacesOnlyWhatTheControlPlaneKnows(t *testing.T) {
	t.Parallel()
	saved := counts.Reply{Holders: []counts.Holder{saveCount("gw-1", 7)}}
	final := counts.Reply{Holders: []counts.Holder{{Name: "gw-1", Final: true}}}
	for name, tc := range map[string]struct {
		reply  counts.Reply
		window time.Duration
		live   bool
		want   int64
	}{
		"its saved count":           {saved, counts.MinWindow, false, 7},
		"it is heard directly":      {saved, testWindow, true, 40},
		"another gateway's count":   {counts.Reply{Holders: []counts.Holder{saveCount("gw-2", 7)}}, testWindow, false, 47},
		"this gateway's own count":  {counts.Reply{Holders: []counts.Holder{saveCount(testSelf.Name, 7)}}, testWindow, false, 40},
		"it may have counted more":  {counts.Reply{Holders: []counts.Holder{{Name: "gw-1"}}}, testWindow, false, 40},
		"it has counted nothing":    {final, testWindow, false, 0},
		"the window is never saved": {final, counts.MinWindow - 1, false, 40},
		"it was merged":             {counts.Reply{Merged: []string{"gw-1"}}, testWindow, false, 0},
		"merged, but back":          {counts.Reply{Merged: []string{"gw-1"}}, testWindow, true, 40},
	} {
		l, b := newBucket(0)
		n := NewNode(l, testSelf, testStart)
		p := &peer{name: "gw-1", live: tc.live, round: 1}
		n.fleet.peers[p.name] = p
		b.others = []claim{{of: p, n: 40, window: tc.window, until: testStart + second}, {until: testStart + second}}
		n.wasLive = map[string]bool{"gw-1": true}
		n.Adopt(&tc.reply, testStart)
		checkEqual(t, name, b.othersLocked(testStart), tc.want)

		a := newLeader()
		bucket := a.pool.find(testHash)
		bucket.window = tc.window
		a.pool.setClaim(bucket, Process{Name: "gw-1"}, claim{n: 40})
		if tc.live {
			a.heardAt["gw-1"] = testStart
		}
		a.Adopt(&tc.reply, testStart)
		checkEqual(t, name+", at the aggregator", bucket.n, tc.want)
	}
}

func TestAdopt_KeepsTheSavedClaimOfAGatewayThatHasJustReturned(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	n := NewNode(l, testSelf, testStart)
	n.Adopt(&counts.Reply{Holders: []counts.Holder{saveCount("gw-1", 7), saveCount("gw-2", 0), saveCount("gw-3", 1)}}, testStart)
	checkEqual(t, "claims", len(b.others), 2)
	n.fleet.peers["gw-1"] = &peer{live: true, round: 1, hasToldAll: true}
	n.wasLive["gw-3"] = true
	for _, want := range []int64{8, 1} {
		n.Adopt(new(counts.Reply), testStart)
		checkEqual(t, "claimed by others", b.othersLocked(testStart), want)
	}
}

func saveUsers(values ...counts.Value) *counts.Reply {
	return &counts.Reply{Holders: []counts.Holder{{Name: counts.Departed, Records: counts.Records{{Bucket: testHash, Window: testWindow, Values: values}}}}}
}

func TestAdopt_LeavesOutTheValuesThatItCountsItself(t *testing.T) {
	t.Parallel()
	for after, want := range map[int64]int64{(steps - 1) * second: 0, steps * second: 1} {
		l, b := newBucket(0)
		takeUser(l, "u-1", testStart)
		NewNode(l, testSelf, testStart).Adopt(saveUsers(counts.Value{Hash: testUser, Until: 5000}), testStart+after)
		checkEqual(t, "claimed by others", b.othersLocked(testStart+after), want)
	}
}

func TestAdopt_AReturningValueLeavesTheClaimOfDepartedGateways(t *testing.T) {
	t.Parallel()
	for after, released := range map[int64]bool{5*second - 1: true, 5 * second: false} {
		l, b := newBucket(0)
		parts := []counts.Part{{N: 1, Until: testStart + 5*second}}
		b.others = []claim{{n: 1, until: testStart + 9*second}, {of: &peer{name: "gw-1"}, n: 1, parts: parts, until: parts[0].Until}}
		NewNode(l, testSelf, testStart).Adopt(saveUsers(counts.Value{Hash: 7, Until: 1000}, counts.Value{Hash: testUser, Until: 5000}), testStart)
		checkEqual(t, "released", b.releaseDepartedLocked(testUser, testStart+after), released)
		checkEqual(t, "released twice", b.releaseDepartedLocked(testUser, testStart+after), false)
		checkEqual(t, "the claim of gw-1", b.others[1].n, 1)
		checkEqual(t, "the other value", b.others[2].parts[0].N, 1)
	}

	l, b := newBucket(0)
	NewNode(l, testSelf, testStart).Adopt(saveUsers(counts.Value{Hash: 7, Until: 1000}), testStart)
	b.heardLocked(7, false, false, testStart, testStart+second)
	checkEqual(t, "claimed after another gateway has seen it", b.othersLocked(testStart), 1)
	b.heardLocked(7, true, false, testStart, testStart+second)
	checkEqual(t, "claimed after that gateway counts it", b.othersLocked(testStart), 0)
}

func TestAdopt_TheAggregatorCopiesOnlyNews(t *testing.T) {
	t.Parallel()
	a := newLeader()
	for _, tc := range []struct {
		milliseconds int64
		copies       int
	}{{5000, 1}, {6000, 0}, {6001, 1}} {
		a.Adopt(saveUsers(counts.Value{Hash: 7, Until: tc.milliseconds}), testStart)
		checkEqual(t, "copies", len(a.takeSent(kindCopy)), tc.copies)
	}
}

func TestInherit(t *testing.T) {
	t.Parallel()
	record := counts.Record{Bucket: testHash, Window: time.Hour, Parts: []counts.Part{{N: 5, Until: 1000}, {N: 4, Until: 9000}}}
	for name, tc := range map[string]struct {
		change     func(b *bucket)
		now, later int64
	}{
		"everything":       {func(*bucket) {}, 9, 4},
		"restored in part": {func(b *bucket) { b.inherited = 6 }, 3, 3},
		"restored fully":   {func(b *bucket) { b.inherited = 12 }, 0, 0},
		"running requests": {func(b *bucket) { b.spec, b.sum = Spec{}, 1 }, 1, 1},
		"a deleted bucket": {func(b *bucket) { b.gone = true }, 0, 0},
	} {
		l, b := newBucket(0)
		tc.change(b)
		l.Inherit(counts.Records{record}, testStart)
		checkEqual(t, name, b.sum, tc.now)
		b.advanceLocked(testStart + second)
		checkEqual(t, name+", a second later", b.sum, tc.later)
	}

	l, b := newBucket(0)
	takeUser(l, "u-1", testStart)
	l.Inherit(saveUsers(counts.Value{Hash: testUser, Until: 1000}, counts.Value{Hash: 7, Until: 1000}).Holders[0].Records, testStart)
	checkEqual(t, "distinct values", b.sum, 2)
}

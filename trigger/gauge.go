package trigger

import (
	"container/heap"
	"maps"
	"math"
	"math/bits"
	"slices"
	"time"
)

// gauge counts for a share or an absence. Its times are whole seconds: a signal belongs to the second at or
// after it, and the window at second t holds those after t - window, up to t.
//
// The answer for a subject changes only when a second enters or leaves the window, so that a subject is
// looked at only then.
type gauge struct {
	usage
	rule          Rule
	window, since int64
	share         uint64             // in millionths
	asked         int64              // the last second that was asked
	series        map[uint64]*series // by hash of the subject
	recent        *series            // the one that took the last signal, or nil
	most          int                // the largest size of series
	due           dueFirst
	hiddenPools   int        // pooled series of exercises and marked signals
	gaps          [][2]int64 // the first and the last second whose window overlaps a gap
	late          lateness
}

// series is what a gauge has counted for one subject.
type series struct {
	who         Subject
	id          uint64
	buckets     []bucket // by time
	room        int      // for how many of them it has memory
	in          int      // so many of them are in the window
	part, whole int64    // their sums
	next        int64    // the second at which it is looked at next
	index       int      // in due
	reached     bool     // from the last look until next
	last        int64    // the last second at which it was reached; 0: never
	total       int64    // see Firing.Total
	told        int64    // the last second at which it was reported
	pooled      bool     // it stands for all subjects without room
	rough       int64    // until then, some of its signals may be in the pooled series, or count later than they came
}

type bucket struct{ second, part, whole int64 }

const (
	seriesBytes = 320 // a series with its part of the map and the heap
	bucketBytes = 24
	minBuckets  = 4       // for which each series has room
	maxSignals  = 1 << 32 // that one signal counts for, so that sums cannot overflow
	repeat      = 60      // seconds after which a firing that goes on is reported, though no signal has come
	never       = math.MaxInt64
)

// secondOf returns the first whole second that is not before a time.
func secondOf(steps int64) int64 { return (steps + second - 1) / second }

func newGauge(e *Engine, r Rule) *gauge {
	g := &gauge{usage: usage{e: e, per: slices.Index(pers[:], r.Per), first: steps(r.First)}, rule: r, window: secondOf(int64(r.Window / step)), since: secondOf(steps(r.Since)),
		share: uint64(math.Round(r.Share * Unit)), series: map[uint64]*series{}}
	g.chartOf(int64(r.Window / step))
	if r.Absent {
		expected := Signal{Models: r.Names, Orgs: r.Names}
		for _, who := range expected.subjects(nil, r.Per) {
			g.open(who)
		}
		g.lookAtAll()
	}
	return g
}

func (g *gauge) open(who Subject) *series {
	x := &series{who: who, id: g.e.id(who), next: never, room: minBuckets}
	g.series[x.id] = x
	g.most = max(g.most, len(g.series))
	heap.Push(&g.due, x)
	g.grow(x.bytes())
	return x
}

func (x *series) bytes() int64 {
	return int64(seriesBytes + x.room*bucketBytes + len(x.who.Model) + len(x.who.Org) + len(x.who.User) + len(x.who.Key) + len(x.who.Marking))
}

// close removes the series that is due first.
func (g *gauge) close() {
	x := heap.Pop(&g.due).(*series)
	delete(g.series, x.id)
	g.grow(-x.bytes())
	if x.pooled && hidden(x.id) {
		g.hiddenPools--
	}
	if g.recent = nil; len(g.series) < g.most/2 { // a map does not shrink by itself
		g.series, g.due, g.most = maps.Collect(maps.All(g.series)), slices.Clone(g.due), len(g.series)
	}
}

// lookAt has a series looked at no later than a second.
func (g *gauge) lookAt(x *series, at int64) {
	if at = max(at, g.asked+1); at < x.next {
		x.next = at
		heap.Fix(&g.due, x.index)
	}
}

func (g *gauge) lookAtAll() {
	for _, x := range g.series {
		g.lookAt(x, 0)
	}
}

func (g *gauge) gap(from, to int64) {
	span := [2]int64{secondOf(from), secondOf(to) + g.window - 1}
	g.gaps = slices.DeleteFunc(g.gaps, func(old [2]int64) bool { return old[1] <= g.asked || old[0] >= span[0] && old[1] <= span[1] })
	if g.gaps = append(g.gaps, span); g.rule.Absent {
		g.lookAtAll()
	}
}

func (g *gauge) take(s *taken, at int64, input int) {
	about, now := g.e.subjects(s, g.per), s.now
	if len(about.subjects) == 0 {
		if input == 0 {
			g.skip(s.Signal)
		}
		return
	}
	b := bucket{second: secondOf(at), whole: min(max(s.Count, 1), maxSignals)}
	if input == 0 {
		b.part, b.whole = b.whole, 0
		first := g.first
		if g.note(s, at, b.part); g.rule.Absent && g.first != first {
			g.lookAtAll()
		}
	}
	for i := range about.subjects {
		who := &about.subjects[i]
		if b.second <= g.asked+1-g.window { // no window that is still to be asked holds it
			if b.part > 0 && !g.rule.Absent {
				g.late.note(g.e, who, at, math.MaxInt64, now)
			}
		} else if x := g.seriesOf(who, about.ids[i], b, now); x != nil {
			g.insert(x, b)
		}
	}
}

// seriesOf returns the series in which a bucket counts; nil if in none. Without room, the parts of new
// subjects are pooled, and the pool is reached by its count alone.
func (g *gauge) seriesOf(who *Subject, id uint64, b bucket, now int64) *series {
	if g.recent == nil || g.recent.id != id {
		g.recent = g.series[id]
	}
	x := g.recent
	switch {
	case x != nil || g.rule.Absent:
		return x
	case g.fits(seriesBytes, forNew) || g.rule.Per == "" && !hidden(id):
		if x = g.open(*who); g.shared > 0 {
			x.rough = secondOf(g.shared) + g.window
		}
		return x
	}
	if g.shared = now; b.part == 0 {
		return nil
	}
	if x = g.series[g.e.id(who.Unnamed())]; x == nil && (!hidden(id) || g.hiddenPools < hiddenPools) {
		x = g.open(who.Unnamed())
		if x.pooled = true; hidden(id) {
			g.hiddenPools++
		}
	}
	return x
}

func (g *gauge) insert(x *series, b bucket) {
	i := len(x.buckets)
	for i > 0 && x.buckets[i-1].second >= b.second { // most signals are of the last seconds
		i--
	}
	known := i < len(x.buckets) && x.buckets[i].second == b.second
	if !known && len(x.buckets) == cap(x.buckets) {
		g.makeRoom(x)
		g.insert(x, b)
		return
	}
	if i < x.in {
		x.part, x.whole = x.part+b.part, x.whole+b.whole
	}
	if known {
		x.buckets[i].part += b.part
		x.buckets[i].whole += b.whole
	} else if x.buckets = slices.Insert(x.buckets, i, b); i < x.in {
		x.in++
	}
	g.lookAt(x, b.second)
}

// makeRoom makes room for another bucket. If the memory is used up, it joins the buckets of ever longer periods at
// the second of their last.
func (g *gauge) makeRoom(x *series) {
	room := max(2*len(x.buckets), minBuckets)
	if more := int64(room-x.room) * bucketBytes; more <= 0 || g.fits(more, forGrowth) {
		x.room = room
		g.grow(more)
	}
	x.buckets = append(make([]bucket, 0, x.room), x.buckets...)
	for period := int64(2); len(x.buckets) > x.room*3/4; period *= 2 {
		all, in := x.buckets, x.in
		x.buckets, x.rough = all[:1], max(x.rough, all[len(all)-1].second+g.window)
		for i := 1; i < len(all); i++ {
			last, b := &x.buckets[len(x.buckets)-1], all[i]
			if i == in || last.second/period != b.second/period {
				x.buckets = append(x.buckets, b)
			} else if *last = (bucket{b.second, last.part + b.part, last.whole + b.whole}); i < in {
				x.in--
			}
		}
	}
}

func (g *gauge) advance(complete int64) {
	until := complete / second
	for len(g.due) > 0 && g.due[0].next <= until {
		x := g.due[0]
		g.look(x, x.next)
		if len(x.buckets) == 0 && x.next == never && !g.rule.Absent {
			g.close()
		} else {
			heap.Fix(&g.due, 0)
		}
	}
	g.asked = max(g.asked, until)
}

// look asks the rule for a series at second t, and sets when that is next necessary.
func (g *gauge) look(x *series, t int64) {
	added := g.move(x, t)
	x.next = never
	soon := func(at int64) {
		if at > t {
			x.next = min(x.next, at)
		}
	}
	inGap := false
	for _, gap := range g.gaps {
		if inGap = inGap || gap[0] <= t && t <= gap[1]; g.rule.Absent {
			soon(gap[0])
			soon(gap[1] + 1)
		}
	}
	if x.reached {
		x.last = t - 1
	}
	if g.rule.Absent {
		begins := secondOf(g.first) + g.window
		x.reached = g.first > 0 && t >= begins && !inGap && x.part < g.rule.Count
		if g.first > 0 {
			soon(begins)
		}
	} else {
		x.reached = x.part >= g.rule.Count && atLeast(x.part, x.whole, g.share)
	}
	if x.reached = x.reached && t >= g.since; x.reached {
		g.report(x, t, added, inGap)
		soon(x.told + repeat)
	}
	if x.last > 0 && !x.reached {
		soon(x.last + g.window + 1) // until then, it has to be remembered
	}
	if len(x.buckets) > 0 || g.rule.Absent {
		soon(g.since)
	}
	if x.in > 0 {
		soon(x.buckets[0].second + g.window)
	}
	if x.in < len(x.buckets) {
		soon(x.buckets[x.in].second)
	}
}

// move moves the window of a series to second t, and returns by how much that adds to the part.
func (g *gauge) move(x *series, t int64) (added int64) {
	for ; x.in < len(x.buckets) && x.buckets[x.in].second <= t; x.in++ {
		added += x.buckets[x.in].part
		x.whole += x.buckets[x.in].whole
	}
	for x.part += added; x.in > 0 && x.buckets[0].second <= t-g.window; x.in-- {
		x.part, x.whole = x.part-x.buckets[0].part, x.whole-x.buckets[0].whole
		x.buckets = x.buckets[1:]
	}
	return added
}

// report reports that a series is reached at second t, if that is news.
func (g *gauge) report(x *series, t, added int64, inGap bool) {
	again := x.last > 0 && t <= x.last+g.window
	if x.last = t; again && added == 0 && t < x.told+repeat {
		return
	}
	if x.total += added; !again || g.rule.Absent {
		x.total = x.part
	}
	x.told = t
	g.e.out = append(g.e.out, Firing{Trigger: g.rule.Name, Subject: x.who, At: timeOf(t * second), Count: x.part, Whole: x.whole, Total: x.total,
		Again: again, Shared: x.pooled, Rough: inGap || t <= x.rough})
}

// atLeast reports whether part is at least so many millionths of whole.
func atLeast(part, whole int64, millionths uint64) bool {
	partHigh, partLow := bits.Mul64(uint64(part), Unit)
	wholeHigh, wholeLow := bits.Mul64(uint64(whole), millionths)
	return partHigh > wholeHigh || partHigh == wholeHigh && partLow >= wholeLow
}

func (g *gauge) status(now int64, into map[string]Status) {
	v := g.statusOf(&g.rule, now, 1)
	for _, x := range g.due {
		if x.who.Unnamed() != (Subject{}) {
			continue
		}
		if v.Subjects++; x.reached {
			v.Reached++
		}
	}
	into[g.rule.Name] = v
}

func (g *gauge) firsts(into map[string]time.Time) {
	if first := g.firstOf(&g.rule); !first.IsZero() {
		into[g.rule.Name] = first
	}
}

func (g *gauge) overdue() (Late, bool) {
	if g.late.most == 0 || g.late.arrived < steps(g.rule.Since) {
		return g.late.take(nil)
	}
	return g.late.take([]Rule{g.rule})
}

// dueFirst is a heap of series by their next look.
type dueFirst []*series

func (h dueFirst) Len() int           { return len(h) }
func (h dueFirst) Less(i, j int) bool { return h[i].next < h[j].next }

func (h dueFirst) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *dueFirst) Push(x any) {
	x.(*series).index = len(*h)
	*h = append(*h, x.(*series))
}

func (h *dueFirst) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return x
}

package trigger

import (
	"container/heap"
	"maps"
	"math"
	"math/bits"
	"slices"
	"time"
)

// periodicCounter counts the signals of one share rule or absence rule. It works in whole seconds. A signal's time is
// rounded up to a second, and the window at second t covers the seconds after t-window, up to and including t.
//
// The result for a subject changes only when a second enters or leaves the window, so each subject is scheduled for
// evaluation at exactly those times.
type periodicCounter struct {
	counterBase
	rule           Rule
	window, since  int64              // These are Rule.Window and Rule.Since in seconds.
	share          uint64             // share is Rule.Share in millionths.
	evaluatedUntil int64              // All seconds up to this one have been evaluated.
	series         map[uint64]*series // The key is the hash of the subject.
	recent         *series            // recent caches the series of the last signal, and may be nil.
	peakSeries     int                // peakSeries is the largest size that the series map has had.
	due            seriesHeap
	hiddenPools    int        // hiddenPools counts the pooled series of exercises and marked signals.
	gaps           [][2]int64 // Each pair is the first and last second whose window overlaps a gap.
	late           lateCollector
}

// series holds what a periodicCounter has counted for one subject. All its times are in seconds.
type series struct {
	subject      Subject
	id           uint64
	buckets      []bucket // The buckets are sorted by time.
	capacity     int      // Memory is reserved for this many buckets.
	inWindow     int      // This many buckets, from the first one, are in the window.
	part, whole  int64    // These are the sums of the buckets in the window.
	dueAt        int64    // The series is evaluated next at this second.
	heapIndex    int      // heapIndex is the position in periodicCounter.due.
	reached      bool     // reached is the result of the last evaluation, which holds until dueAt.
	lastReached  int64    // lastReached is 0 if the threshold was never reached.
	total        int64    // See Firing.Total.
	lastReported int64
	pooled       bool  // The series counts all subjects for which there was no memory.
	inexactUntil int64 // Until then, some signals may be in the pooled series or count too late.
}

// bucket counts the signals of one second. part is the numerator of a share, and whole is the denominator.
type bucket struct{ second, part, whole int64 }

const (
	seriesBytes    = 320 // seriesBytes includes the series' entries in the map and the heap.
	bucketBytes    = 24
	minBuckets     = 4       // Every series has memory for this many buckets.
	maxSignalCount = 1 << 32 // One signal counts for at most this much, so that sums cannot overflow.
	reportInterval = 60      // An ongoing firing without new signals is reported again after this many seconds.
	never          = math.MaxInt64
)

// ceilToSecond rounds a time in ticks up to a whole second.
func ceilToSecond(ticks int64) int64 { return (ticks + ticksPerSecond - 1) / ticksPerSecond }

func newPeriodicCounter(e *Engine, r Rule) *periodicCounter {
	c := &periodicCounter{
		engine: e, grouping: slices.Index(groupings[:], r.Per), first: toTicks(r.First),
		rule:   r,
		window: ceilToSecond(int64(r.Window / tick)),
		since:  ceilToSecond(toTicks(r.Since)),
		share:  uint64(math.Round(r.Share * Unit)),
		series: map[uint64]*series{},
	}
	c.ensureChart(int64(r.Window / tick))
	if r.Absent {
		expected := Signal{Models: r.Names, Orgs: r.Names}
		for _, subject := range expected.appendSubjects(nil, r.Per) {
			c.addSeries(subject)
		}
		c.scheduleAll()
	}
	return c
}

func (c *periodicCounter) addSeries(subject Subject) *series {
	s := &series{subject: subject, id: c.engine.hashSubject(subject), dueAt: never, capacity: minBuckets}
	c.series[s.id] = s
	c.peakSeries = max(c.peakSeries, len(c.series))
	heap.Push(&c.due, s)
	c.addBytes(s.countBytes())
	return s
}

func (s *series) countBytes() int64 {
	nameBytes := len(s.subject.Model) + len(s.subject.Org) + len(s.subject.User) + len(s.subject.Key) + len(s.subject.Session) + len(s.subject.Marking)
	return int64(seriesBytes + s.capacity*bucketBytes + nameBytes)
}

// removeFirstDue removes the series at the top of the heap.
func (c *periodicCounter) removeFirstDue() {
	s := heap.Pop(&c.due).(*series)
	delete(c.series, s.id)
	c.addBytes(-s.countBytes())
	if s.pooled && isHidden(s.id) {
		c.hiddenPools--
	}
	c.recent = nil
	if len(c.series) < c.peakSeries/2 {
		// A map never releases memory, so it is copied into a smaller one.
		c.series = maps.Collect(maps.All(c.series))
		c.due = slices.Clone(c.due)
		c.peakSeries = len(c.series)
	}
}

// scheduleSeries makes sure that a series is evaluated no later than the second at. If that second has passed, the
// series is evaluated at the next one.
func (c *periodicCounter) scheduleSeries(s *series, at int64) {
	at = max(at, c.evaluatedUntil+1)
	if at < s.dueAt {
		s.dueAt = at
		heap.Fix(&c.due, s.heapIndex)
	}
}

func (c *periodicCounter) scheduleAll() {
	for _, s := range c.series {
		c.scheduleSeries(s, 0)
	}
}

// addGap records a period, in ticks, in which signals may have been lost.
func (c *periodicCounter) addGap(from, to int64) {
	span := [2]int64{ceilToSecond(from), ceilToSecond(to) + c.window - 1}
	c.gaps = slices.DeleteFunc(c.gaps, func(old [2]int64) bool {
		return old[1] <= c.evaluatedUntil || old[0] >= span[0] && old[1] <= span[1]
	})
	c.gaps = append(c.gaps, span)
	if c.rule.Absent {
		c.scheduleAll()
	}
}

func (c *periodicCounter) countSignal(signal *pendingSignal, at int64, input int) {
	set := c.engine.resolveSubjects(signal, c.grouping)
	now := signal.now
	if len(set.subjects) == 0 {
		if input == 0 {
			c.countSkipped(signal.Signal)
		}
		return
	}
	b := bucket{second: ceilToSecond(at), whole: min(max(signal.Count, 1), maxSignalCount)}
	if input == 0 {
		b.part = b.whole
		b.whole = 0
		first := c.first
		c.addToCharts(signal, at, b.part)
		if c.rule.Absent && c.first != first {
			c.scheduleAll()
		}
	}
	for i := range set.subjects {
		subject := &set.subjects[i]
		if b.second <= c.evaluatedUntil+1-c.window {
			// Every window that contains the signal has already been evaluated.
			if b.part > 0 && !c.rule.Absent {
				c.late.addSignal(c.engine, subject, at, math.MaxInt64, now)
			}
		} else if s := c.findOrAddSeries(subject, set.ids[i], b, now); s != nil {
			c.insertBucket(s, b)
		}
	}
}

// findOrAddSeries returns the series in which a bucket counts, or nil if it counts in none. When memory is full, the
// matching signals of new subjects go to one pooled series. That series has no denominator, so its count alone
// decides whether it fires.
func (c *periodicCounter) findOrAddSeries(subject *Subject, id uint64, b bucket, now int64) *series {
	if c.recent == nil || c.recent.id != id {
		c.recent = c.series[id]
	}
	s := c.recent
	switch {
	case s != nil || c.rule.Absent:
		return s
	case c.hasRoom(seriesBytes, newSubjectShare) || c.rule.Per == "" && !isHidden(id):
		s = c.addSeries(*subject)
		if c.lastPooled > 0 {
			s.inexactUntil = ceilToSecond(c.lastPooled) + c.window
		}
		return s
	}
	c.lastPooled = now
	if b.part == 0 {
		return nil
	}
	s = c.series[c.engine.hashSubject(subject.Unnamed())]
	if s == nil && (!isHidden(id) || c.hiddenPools < maxHiddenPools) {
		s = c.addSeries(subject.Unnamed())
		s.pooled = true
		if isHidden(id) {
			c.hiddenPools++
		}
	}
	return s
}

// insertBucket adds a bucket to a series, and schedules the series for the bucket's second.
func (c *periodicCounter) insertBucket(s *series, b bucket) {
	i := len(s.buckets)
	for i > 0 && s.buckets[i-1].second >= b.second { // Most signals are recent, so the search starts at the end.
		i--
	}
	known := i < len(s.buckets) && s.buckets[i].second == b.second
	if !known && len(s.buckets) == cap(s.buckets) {
		c.makeRoom(s)
		c.insertBucket(s, b)
		return
	}
	if i < s.inWindow {
		s.part += b.part
		s.whole += b.whole
	}
	if known {
		s.buckets[i].part += b.part
		s.buckets[i].whole += b.whole
	} else {
		s.buckets = slices.Insert(s.buckets, i, b)
		if i < s.inWindow {
			s.inWindow++
		}
	}
	c.scheduleSeries(s, b.second)
}

// makeRoom makes room for another bucket. When memory is full, it merges the buckets of longer and longer periods
// instead. A merged bucket has the time of the last bucket in it.
func (c *periodicCounter) makeRoom(s *series) {
	room := max(2*len(s.buckets), minBuckets)
	if more := int64(room-s.capacity) * bucketBytes; more <= 0 || c.hasRoom(more, growthShare) {
		s.capacity = room
		c.addBytes(more)
	}
	s.buckets = append(make([]bucket, 0, s.capacity), s.buckets...)
	for period := int64(2); len(s.buckets) > s.capacity*3/4; period *= 2 {
		all := s.buckets
		inWindow := s.inWindow
		s.buckets = all[:1]
		s.inexactUntil = max(s.inexactUntil, all[len(all)-1].second+c.window)
		for i := 1; i < len(all); i++ {
			last := &s.buckets[len(s.buckets)-1]
			b := all[i]
			if i == inWindow || last.second/period != b.second/period {
				s.buckets = append(s.buckets, b)
				continue
			}
			*last = bucket{b.second, last.part + b.part, last.whole + b.whole}
			if i < inWindow {
				s.inWindow--
			}
		}
	}
}

func (c *periodicCounter) advanceTo(complete int64) {
	until := complete / ticksPerSecond
	for len(c.due) > 0 && c.due[0].dueAt <= until {
		s := c.due[0]
		c.evaluateSeries(s, s.dueAt)
		if len(s.buckets) == 0 && s.dueAt == never && !c.rule.Absent {
			c.removeFirstDue()
		} else {
			heap.Fix(&c.due, 0)
		}
	}
	c.evaluatedUntil = max(c.evaluatedUntil, until)
}

// evaluateSeries evaluates the rule for a series at second t, and schedules the next evaluation.
func (c *periodicCounter) evaluateSeries(s *series, t int64) {
	added := c.slideWindow(s, t)
	s.dueAt = never
	scheduleAt := func(at int64) {
		if at > t {
			s.dueAt = min(s.dueAt, at)
		}
	}
	inGap := false
	for _, gap := range c.gaps {
		inGap = inGap || gap[0] <= t && t <= gap[1]
		if c.rule.Absent {
			scheduleAt(gap[0])
			scheduleAt(gap[1] + 1)
		}
	}
	if s.reached {
		s.lastReached = t - 1
	}
	if c.rule.Absent {
		begins := ceilToSecond(c.first) + c.window
		s.reached = c.first > 0 && t >= begins && !inGap && s.part < c.rule.Count
		if c.first > 0 {
			scheduleAt(begins)
		}
	} else {
		s.reached = s.part >= c.rule.Count && reachesShare(s.part, s.whole, c.share)
	}
	s.reached = s.reached && t >= c.since
	if s.reached {
		c.reportFiring(s, t, added, inGap)
		scheduleAt(s.lastReported + reportInterval)
	}
	if s.lastReached > 0 && !s.reached {
		scheduleAt(s.lastReached + c.window + 1) // The series must be kept until then, to recognize an ongoing firing.
	}
	if len(s.buckets) > 0 || c.rule.Absent {
		scheduleAt(c.since)
	}
	if s.inWindow > 0 {
		scheduleAt(s.buckets[0].second + c.window)
	}
	if s.inWindow < len(s.buckets) {
		scheduleAt(s.buckets[s.inWindow].second)
	}
}

// slideWindow moves the window of a series to second t. It returns the sum of the parts that entered the window.
func (c *periodicCounter) slideWindow(s *series, t int64) (added int64) {
	for ; s.inWindow < len(s.buckets) && s.buckets[s.inWindow].second <= t; s.inWindow++ {
		added += s.buckets[s.inWindow].part
		s.whole += s.buckets[s.inWindow].whole
	}
	s.part += added
	for ; s.inWindow > 0 && s.buckets[0].second <= t-c.window; s.inWindow-- {
		s.part -= s.buckets[0].part
		s.whole -= s.buckets[0].whole
		s.buckets = s.buckets[1:]
	}
	return added
}

// reportFiring reports that a series is at its threshold at second t. An ongoing firing is reported only if it has
// new signals or reportInterval has passed.
func (c *periodicCounter) reportFiring(s *series, t, added int64, inGap bool) {
	again := s.lastReached > 0 && t <= s.lastReached+c.window
	s.lastReached = t
	if again && added == 0 && t < s.lastReported+reportInterval {
		return
	}
	s.total += added
	if !again || c.rule.Absent {
		s.total = s.part
	}
	s.lastReported = t
	c.engine.firings = append(c.engine.firings, Firing{
		Trigger: c.rule.Name,
		Subject: s.subject,
		At:      toTime(t * ticksPerSecond),
		Count:   s.part,
		Whole:   s.whole,
		Total:   s.total,
		Again:   again,
		Shared:  s.pooled,
		Rough:   inGap || t <= s.inexactUntil,
	})
}

// reachesShare reports whether part is at least the given millionths of whole. It multiplies in 128 bits to avoid
// overflow.
func reachesShare(part, whole int64, millionths uint64) bool {
	partHigh, partLow := bits.Mul64(uint64(part), Unit)
	wholeHigh, wholeLow := bits.Mul64(uint64(whole), millionths)
	return partHigh > wholeHigh || partHigh == wholeHigh && partLow >= wholeLow
}

func (c *periodicCounter) collectStatus(now int64, into map[string]Status) {
	v := c.buildStatus(&c.rule, now, 1)
	for _, s := range c.due {
		if s.subject.Unnamed() != (Subject{}) {
			continue
		}
		v.Subjects++
		if s.reached {
			v.Reached++
		}
	}
	into[c.rule.Name] = v
}

func (c *periodicCounter) collectFirsts(into map[string]time.Time) {
	if first := c.findFirstSignal(&c.rule); !first.IsZero() {
		into[c.rule.Name] = first
	}
}

func (c *periodicCounter) takeLate() (Late, bool) {
	if c.late.maxDelay == 0 || c.late.lastArrival < toTicks(c.rule.Since) {
		return c.late.takeSignals(nil)
	}
	return c.late.takeSignals([]Rule{c.rule})
}

// seriesHeap is a heap of series in which the one that is due first is at the top.
type seriesHeap []*series

func (h seriesHeap) Len() int           { return len(h) }
func (h seriesHeap) Less(i, j int) bool { return h[i].dueAt < h[j].dueAt }

func (h seriesHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex = i
	h[j].heapIndex = j
}

func (h *seriesHeap) Push(x any) {
	x.(*series).heapIndex = len(*h)
	*h = append(*h, x.(*series))
}

func (h *seriesHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}

package trigger

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"sort"
	"time"
)

// table holds the counts that several rules share. It counts signals, amounts, distinct values, or the steps of one
// sequence.
type table struct {
	counterBase
	distinct, sum        string
	laterSteps           int         // laterSteps is the number of steps of a sequence after the first.
	unit                 int64       // unit is Unit for a sum, and 1 otherwise.
	rules                []tableRule // The rules are sorted by their window.
	minCount, maxCount   int64       // These are the smallest and the largest threshold of the rules.
	minWindow, maxWindow int64       // These are the shortest and the longest window of the rules.

	shards          [shardCount]shard
	nextSweep       int                 // nextSweep is the index of the shard that is swept next.
	sweepAt         int64               // sweepAt is the time of the next sweep.
	pools           map[uint64]*tracker // The key comes from findPoolID.
	hiddenPools     int                 // hiddenPools counts the pools of exercises and marked signals.
	poolMask        uint64              // These bits of a subject's ID select its pool.
	late            lateCollector
	tally, trailing tally // These are reused for each evaluation.
}

// tableRule is a rule with its threshold in the table's unit and its times in ticks.
type tableRule struct {
	count, window, since int64
	*Rule
}

// firingState describes the latest firing of one rule for one subject.
type firingState struct {
	rule         int // rule is an index into table.rules.
	lastReached  int64
	total        int64              // See Firing.Total.
	nextTenfold  int64              // At this total, the firing has grown tenfold again.
	values       map[int64]struct{} // For a rule with Distinct, these are the values that total includes.
	lastReported int64
	round        int // round is Engine.round at the time of the last report.
}

// sample is something that was counted: at is its time, and n is its count or amount. In a table of distinct values,
// n is the hash of the value. In a sequence, n comes from encodeStep.
type sample struct{ at, n int64 }

const (
	firingBytes     = 56
	valueBytes      = 40
	maxFiringValues = 1 << 17 // maxFiringValues limits firingState.values. It is more than 100 times MaxDistinct.
)

func newTable(e *Engine, r Rule) *table {
	t := &table{
		engine: e, grouping: slices.Index(groupings[:], r.Per),
		distinct:   r.Distinct,
		sum:        r.Sum,
		laterSteps: len(r.Then),
		unit:       1,
		minCount:   math.MaxInt64,
		minWindow:  math.MaxInt64,
	}
	if t.distinct != "" {
		t.tally.seen = map[int64]int{}
		t.trailing.seen = map[int64]int{}
	}
	if t.sum != "" {
		t.unit = Unit
	}
	t.addRule(r)
	return t
}

func (t *table) addRule(r Rule) {
	added := tableRule{r.Count * t.unit, int64(r.Window / tick), toTicks(r.Since), &r}
	t.minCount = min(t.minCount, added.count)
	t.maxCount = max(t.maxCount, added.count)
	t.minWindow = min(t.minWindow, added.window)
	t.maxWindow = max(t.maxWindow, added.window)
	i, _ := slices.BinarySearchFunc(t.rules, added.window+1, func(r tableRule, w int64) int {
		return cmp.Compare(r.window, w)
	})
	t.rules = slices.Insert(t.rules, i, added)
	t.ensureChart(added.window)
}

func (t *table) countSignal(s *pendingSignal, at int64, input int) {
	set := t.engine.resolveSubjects(s, t.grouping)
	n := max(s.Count, 1)
	var one [1]string
	var values []string
	if t.sum != "" {
		n = s.Amounts[t.sum]
	} else if t.distinct != "" {
		values = s.Values(t.distinct, &one)
	}
	if len(set.subjects) == 0 || n <= 0 || t.distinct != "" && len(values) == 0 {
		t.countSkipped(s.Signal)
		return
	}
	if input == 0 {
		t.addToCharts(s, at, n)
	}
	if t.laterSteps > 0 {
		n = encodeStep(input, min(n, t.maxCount))
	}
	eval := evaluation{signal: s.Signal, sample: sample{at, n}, now: s.now}
	t.sweepShards(eval.now)
	for i := range set.subjects {
		eval.subject = &set.subjects[i]
		eval.id = set.ids[i]
		if t.distinct == "" {
			t.countSample(&eval)
		}
		for _, v := range values {
			eval.sample.n = t.hashValue(s.Signal, v)
			t.countSample(&eval)
		}
	}
}

// hashValue returns the hash that represents a distinct value. Users of different organizations get different hashes.
func (t *table) hashValue(s *Signal, value string) int64 {
	h := maphash.String(t.engine.seed, value)
	if t.distinct == "user" && len(s.Orgs) > 0 {
		h += 31 * maphash.String(t.engine.seed, s.Orgs[0])
	}
	return int64(h)
}

// evaluateIfNeeded evaluates the rules for a sample that was just added to a tracker, unless the tracker's total or
// slack shows that no threshold can be reached. tr may be nil.
func (t *table) evaluateIfNeeded(tr *tracker, eval *evaluation) {
	eval.tracker = tr
	eval.firingIndex = 0
	switch {
	case tr == nil:
	case t.laterSteps > 0:
		t.evaluateSequence(eval)
	case tr.total >= t.minCount && (tr.slack <= 0 || eval.sample.at < tr.evaluatedFrom):
		t.evaluateRules(eval)
	}
}

// evaluateRules reports each rule whose threshold the evaluation's sample reaches. It also stores the slack, which is
// how much more must be counted before any threshold can be reached. Until the slack is used up, the cost of a signal
// does not depend on the number of rules.
//
// The window that ends at the sample gives a lower bound for the count, and adding all newer samples gives an upper
// bound. The windows around the sample are compared only if the threshold is between these bounds.
func (t *table) evaluateRules(eval *evaluation) {
	tr := eval.tracker
	s := eval.sample
	now := eval.now
	left := len(tr.samples)
	newer := int64(0)
	for ; left > 0 && tr.samples[left-1].at > s.at; left-- {
		if t.distinct == "" {
			newer = addSaturating(newer, tr.samples[left-1].n)
		} else {
			newer++
		}
	}
	t.trailing.reset()
	tr.slack = math.MaxInt64
	tr.evaluatedFrom = s.at
	// Both counts are for the current window length, but fullest may still be that of a shorter window.
	var lower, fullest int64
	compared := false
	for i := range t.rules {
		r := &t.rules[i]
		if i == 0 || r.window != t.rules[i-1].window {
			for ; left > 0 && tr.samples[left-1].at >= s.at-r.window; left-- {
				t.trailing.addValue(tr.samples[left-1].n)
			}
			lower = t.trailing.total()
			compared = false
		}
		upper := addSaturating(lower, newer)
		tr.slack = min(tr.slack, r.count-upper)
		if upper < r.count || now-s.at > r.window || now < r.since {
			continue
		}
		if max(lower, fullest) < r.count && !compared {
			fullest = t.findMaxInWindow(tr.samples, s.at, r.window)
			compared = true
		}
		if n := max(lower, fullest); n >= r.count {
			t.reportFiring(eval, i, n)
		}
	}
}

// findMaxInWindow returns the highest count of any window of the given length around the time at.
func (t *table) findMaxInWindow(samples []sample, at, window int64) (highest int64) {
	t.tally.reset()
	first := searchSamples(samples, at-window)
	for i := first; i < len(samples) && samples[i].at <= at+window; i++ {
		for ; samples[first].at < samples[i].at-window; first++ {
			t.tally.removeValue(samples[first].n)
		}
		t.tally.addValue(samples[i].n)
		highest = max(highest, t.tally.total())
	}
	return highest
}

// searchSamples returns the index of the first sample whose time is at or after at.
func searchSamples(samples []sample, at int64) int {
	return sort.Search(len(samples), func(i int) bool { return samples[i].at >= at })
}

// evaluation is one signal for one subject, while a table counts it and evaluates its rules in order.
type evaluation struct {
	subject     *Subject
	id          uint64
	signal      *Signal
	sample      sample
	now         int64
	tracker     *tracker
	firingIndex int // firingIndex is the current position in tracker.firings.
}

// reportFiring records that rule i has reached its threshold with the count n. It always reports a new firing. It
// reports an ongoing one at most once a second, unless its total has grown tenfold or AskAgain was called.
func (t *table) reportFiring(eval *evaluation, i int, n int64) {
	r := &t.rules[i]
	tr := eval.tracker
	for eval.firingIndex < len(tr.firings) && tr.firings[eval.firingIndex].rule < i {
		eval.firingIndex++
	}
	known := eval.firingIndex < len(tr.firings) && tr.firings[eval.firingIndex].rule == i
	if !known {
		before := cap(tr.firings)
		tr.firings = slices.Insert(tr.firings, eval.firingIndex, firingState{})
		t.addBytes(int64(cap(tr.firings)-before) * firingBytes)
	}
	state := &tr.firings[eval.firingIndex]
	again := known && eval.sample.at <= state.lastReached+r.window
	if again {
		t.addToFiring(state, eval.sample)
		state.lastReached = max(state.lastReached, eval.sample.at)
		if (state.total < state.nextTenfold || state.nextTenfold == math.MaxInt64) && state.round == t.engine.round &&
			eval.sample.at < state.lastReported+ticksPerSecond {
			return
		}
	} else {
		t.addBytes(-int64(len(state.values)) * valueBytes)
		*state = firingState{rule: i, lastReached: eval.sample.at}
		if t.distinct != "" && !tr.isPool() {
			state.values = map[int64]struct{}{}
			for _, s := range tr.samples[searchSamples(tr.samples, eval.sample.at-r.window):] {
				t.addToFiring(state, s)
			}
		}
		state.total = n
	}
	if state.total >= state.nextTenfold {
		state.nextTenfold = nextTenfold(state.total, r.count)
	}
	state.lastReported = max(state.lastReported, eval.sample.at)
	state.round = t.engine.round
	f := Firing{
		Trigger: r.Name,
		Subject: *eval.subject,
		At:      toTime(eval.sample.at),
		Count:   n / t.unit,
		Total:   state.total / t.unit,
		Again:   again,
		Rough:   eval.now <= tr.inexactUntil,
		Signal:  eval.signal,
	}
	if eval.now <= tr.sharedUntil {
		f.Subject = eval.subject.Unnamed()
		f.Shared = true
	}
	t.engine.firings = append(t.engine.firings, f)
}

// nextTenfold returns the smallest total for which Tenfolds is higher than for this one. It returns the largest int64
// if there is none.
func nextTenfold(total, count int64) int64 {
	for count <= math.MaxInt64/10 {
		count *= 10
		if count > total {
			return count
		}
	}
	return math.MaxInt64
}

// addToFiring adds a sample to the total of a firing.
func (t *table) addToFiring(state *firingState, s sample) {
	switch {
	case t.laterSteps > 0:
		if step, n := s.decodeStep(); step == 0 {
			state.total += n
		}
	case t.distinct == "":
		state.total = addSaturating(state.total, s.n)
	case state.values != nil && len(state.values) < maxFiringValues && t.hasRoom(valueBytes, newSubjectShare):
		if _, known := state.values[s.n]; !known {
			state.values[s.n] = struct{}{}
			state.total++
			t.addBytes(valueBytes)
		}
	}
}

// advanceTo releases the memory of expired subjects, even if the table gets no more signals.
func (t *table) advanceTo(complete int64) { t.sweepShards(complete) }

func (t *table) collectStatus(now int64, into map[string]Status) {
	subjects := len(t.pools) - t.hiddenPools
	reached := make([]int, len(t.rules))
	countReached := func(tr *tracker) {
		for i := 0; tr != nil && !tr.hidden && i < len(tr.firings); i++ {
			if state := &tr.firings[i]; now <= state.lastReached+t.rules[state.rule].window {
				reached[state.rule]++
			}
		}
	}
	for i := range t.shards {
		subjects += t.shards[i].visible
		for _, tr := range t.shards[i].trackers {
			countReached(tr)
		}
	}
	for _, tr := range t.pools {
		countReached(tr)
	}
	for i := range t.rules {
		v := t.buildStatus(t.rules[i].Rule, now, t.unit)
		v.Subjects = subjects
		v.Reached = reached[i]
		into[t.rules[i].Name] = v
	}
}

func (t *table) collectFirsts(into map[string]time.Time) {
	for _, r := range t.rules {
		if first := t.findFirstSignal(r.Rule); !first.IsZero() {
			into[r.Name] = first
		}
	}
}

func (t *table) takeLate() (Late, bool) {
	var rules []Rule
	for _, r := range t.rules {
		if t.late.maxDelay > r.window && t.late.lastArrival >= r.since {
			rules = append(rules, *r.Rule)
		}
	}
	return t.late.takeSignals(rules)
}

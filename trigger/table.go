package trigger

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"sort"
	"time"
)

// table has the counts that several rules share: signals, amounts or values, or the steps of one sequence.
type table struct {
	usage
	distinct, sum     string
	then              int    // steps of a sequence after the first
	unit              int64  // one whole of what is counted
	rules             []rule // by window
	least, most       int64  // the smallest and the largest count of a rule
	shortest, longest int64  // windows, in steps

	shards        [shards]shard
	next          int               // the shard that is swept next,
	sweepAt       int64             // and when
	pools         map[uint64]*place // by poolID
	hiddenPools   int               // so many of them are of exercises and marked signals
	sharedMask    uint64            // of a subject's id: its pool
	late          lateness
	tally, before tally // room for sums
}

type rule struct {
	count, window, since int64 // in units and steps
	*Rule
}

// mark is the latest firing of a rule for a subject.
type mark struct {
	rule   int
	last   int64 // when it was last reached
	total  int64
	grown  int64              // the total from which it has grown tenfold again
	values map[int64]struct{} // of a rule that counts different values: those in total
	told   int64              // when it was last reported,
	round  int                // and in which round of the engine
}

// moment is something that was counted: when, in steps, and how much. Where different values are
// counted, n is the hash of the value; for a sequence see stepMoment.
type moment struct{ at, n int64 }

const (
	markBytes  = 56
	valueBytes = 40
	maxValues  = 1 << 17 // of one mark: more than 100 times MaxDistinct
)

func newTable(e *Engine, r Rule) *table {
	t := &table{usage: usage{e: e, per: slices.Index(pers[:], r.Per)}, distinct: r.Distinct, sum: r.Sum, then: len(r.Then), unit: 1,
		least: math.MaxInt64, shortest: math.MaxInt64}
	if t.distinct != "" {
		t.tally.seen, t.before.seen = map[int64]int{}, map[int64]int{}
	}
	if t.sum != "" {
		t.unit = Unit
	}
	t.add(r)
	return t
}

func (t *table) add(r Rule) {
	x := rule{r.Count * t.unit, int64(r.Window / step), steps(r.Since), &r}
	t.least, t.most = min(t.least, x.count), max(t.most, x.count)
	t.shortest, t.longest = min(t.shortest, x.window), max(t.longest, x.window)
	i, _ := slices.BinarySearchFunc(t.rules, x.window+1, func(r rule, w int64) int { return cmp.Compare(r.window, w) })
	t.rules = slices.Insert(t.rules, i, x)
	t.chartOf(x.window)
}

func (t *table) take(s *taken, at int64, input int) {
	about, n := t.e.subjects(s, t.per), max(s.Count, 1)
	var one [1]string
	var values []string
	if t.sum != "" {
		n = s.Amounts[t.sum]
	} else if t.distinct != "" {
		values = s.Values(t.distinct, &one)
	}
	if len(about.subjects) == 0 || n <= 0 || t.distinct != "" && len(values) == 0 {
		t.skip(s.Signal)
		return
	}
	if input == 0 {
		t.note(s, at, n)
	}
	if t.then > 0 {
		n = stepMoment(input, min(n, t.most))
	}
	a := asked{s: s.Signal, m: moment{at, n}, now: s.now}
	t.sweep(a.now)
	for i := range about.subjects {
		if a.who, a.id = &about.subjects[i], about.ids[i]; t.distinct == "" {
			t.count(&a)
		}
		for _, v := range values {
			a.m.n = t.hash(s.Signal, v)
			t.count(&a)
		}
	}
}

// hash returns what stands for a value. Users of different orgs are different.
func (t *table) hash(s *Signal, value string) int64 {
	h := maphash.String(t.e.seed, value)
	if t.distinct == "user" && len(s.Orgs) > 0 {
		h += 31 * maphash.String(t.e.seed, s.Orgs[0])
	}
	return int64(h)
}

// look reports the rules that are reached at a moment which a place has just taken. p may be nil.
func (t *table) look(p *place, a *asked) {
	switch a.p, a.next = p, 0; {
	case p == nil:
	case t.then > 0:
		t.askSequence(a)
	case p.total >= t.least && (p.slack <= 0 || a.m.at < p.looked):
		t.ask(a)
	}
}

// ask looks at each rule, and notes how much more there must be before any of them can be reached, so that until
// then a signal costs the same however many rules there are.
//
// A period around the moment holds at most what the one that ends at it holds, and all that is newer. Only if that
// leaves the answer open are the periods compared.
func (t *table) ask(a *asked) {
	p, m, now := a.p, a.m, a.now
	left, newer := len(p.moments), int64(0)
	for ; left > 0 && p.moments[left-1].at > m.at; left-- {
		if t.distinct == "" {
			newer = plus(newer, p.moments[left-1].n)
		} else {
			newer++
		}
	}
	t.before.reset()
	p.slack, p.looked = math.MaxInt64, m.at
	var least, fullest int64 // of the periods of this window; fullest may still be that of a shorter one
	compared := false
	for i := range t.rules {
		r := &t.rules[i]
		if i == 0 || r.window != t.rules[i-1].window {
			for ; left > 0 && p.moments[left-1].at >= m.at-r.window; left-- {
				t.before.add(p.moments[left-1].n)
			}
			least, compared = t.before.total(), false
		}
		most := plus(least, newer)
		if p.slack = min(p.slack, r.count-most); most < r.count || now-m.at > r.window || now < r.since {
			continue
		}
		if max(least, fullest) < r.count && !compared {
			fullest, compared = t.fullest(p.moments, m.at, r.window), true
		}
		if n := max(least, fullest); n >= r.count {
			t.reached(a, i, n)
		}
	}
}

// fullest returns the most that a period of this length around a moment holds.
func (t *table) fullest(all []moment, at, window int64) (most int64) {
	t.tally.reset()
	first := from(all, at-window)
	for i := first; i < len(all) && all[i].at <= at+window; i++ {
		for ; all[first].at < all[i].at-window; first++ {
			t.tally.drop(all[first].n)
		}
		t.tally.add(all[i].n)
		most = max(most, t.tally.total())
	}
	return most
}

// from returns the index of the first moment that is not before a time.
func from(all []moment, at int64) int {
	return sort.Search(len(all), func(i int) bool { return all[i].at >= at })
}

// asked is a signal for one subject, while it is counted and the rules are asked in their order.
type asked struct {
	who  *Subject
	id   uint64
	s    *Signal
	m    moment
	now  int64
	p    *place
	next int // into its marks
}

// reached notes that rule i is reached with n, and reports it if that is news.
func (t *table) reached(a *asked, i int, n int64) {
	r, p := &t.rules[i], a.p
	for a.next < len(p.marks) && p.marks[a.next].rule < i {
		a.next++
	}
	known := a.next < len(p.marks) && p.marks[a.next].rule == i
	if !known {
		before := cap(p.marks)
		p.marks = slices.Insert(p.marks, a.next, mark{})
		t.grow(int64(cap(p.marks)-before) * markBytes)
	}
	k := &p.marks[a.next]
	again := known && a.m.at <= k.last+r.window
	if again {
		t.extend(k, a.m)
		k.last = max(k.last, a.m.at)
		if (k.total < k.grown || k.grown == math.MaxInt64) && k.round == t.e.round && a.m.at < k.told+second {
			return
		}
	} else {
		t.grow(-int64(len(k.values)) * valueBytes)
		*k = mark{rule: i, last: a.m.at}
		if t.distinct != "" && !p.pooled() {
			k.values = map[int64]struct{}{}
			for _, m := range p.moments[from(p.moments, a.m.at-r.window):] {
				t.extend(k, m)
			}
		}
		k.total = n
	}
	if k.total >= k.grown {
		k.grown = nextTenfold(k.total, r.count)
	}
	k.told, k.round = max(k.told, a.m.at), t.e.round
	f := Firing{Trigger: r.Name, Subject: *a.who, At: timeOf(a.m.at), Count: n / t.unit, Total: k.total / t.unit, Again: again, Rough: a.now <= p.rough, Signal: a.s}
	if a.now <= p.mixed {
		f.Subject, f.Shared = a.who.Unnamed(), true
	}
	t.e.out = append(t.e.out, f)
}

// nextTenfold returns the least total with more Tenfolds than this one, or else the largest int64.
func nextTenfold(total, count int64) int64 {
	for count <= math.MaxInt64/10 {
		if count *= 10; count > total {
			return count
		}
	}
	return math.MaxInt64
}

// extend adds a moment to the total of a firing.
func (t *table) extend(k *mark, m moment) {
	switch {
	case t.then > 0:
		if step, n := m.step(); step == 0 {
			k.total += n
		}
	case t.distinct == "":
		k.total = plus(k.total, m.n)
	case k.values != nil && len(k.values) < maxValues && t.fits(valueBytes, forNew):
		if _, known := k.values[m.n]; !known {
			k.values[m.n] = struct{}{}
			k.total++
			t.grow(valueBytes)
		}
	}
}

// advance makes room in a table whose signals have stopped.
func (t *table) advance(complete int64) { t.sweep(complete) }

func (t *table) status(now int64, into map[string]Status) {
	subjects, reached := len(t.pools)-t.hiddenPools, make([]int, len(t.rules))
	note := func(p *place) {
		for i := 0; p != nil && !p.hidden && i < len(p.marks); i++ {
			if k := &p.marks[i]; now <= k.last+t.rules[k.rule].window {
				reached[k.rule]++
			}
		}
	}
	for i := range t.shards {
		subjects += t.shards[i].open
		for _, p := range t.shards[i].places {
			note(p)
		}
	}
	for _, p := range t.pools {
		note(p)
	}
	for i := range t.rules {
		v := t.statusOf(t.rules[i].Rule, now, t.unit)
		v.Subjects, v.Reached = subjects, reached[i]
		into[t.rules[i].Name] = v
	}
}

func (t *table) firsts(into map[string]time.Time) {
	for _, r := range t.rules {
		if first := t.firstOf(r.Rule); !first.IsZero() {
			into[r.Name] = first
		}
	}
}

func (t *table) overdue() (Late, bool) {
	var rules []Rule
	for _, r := range t.rules {
		if t.late.most > r.window && t.late.arrived >= r.since {
			rules = append(rules, *r.Rule)
		}
	}
	return t.late.take(rules)
}

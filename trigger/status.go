package trigger

import (
	"math"
	"time"
)

// Status is what the engine knows of a rule. Signals of exercises and marked ones are in none of its
// numbers.
type Status struct {
	Subjects int       // for how many it keeps counts
	Reached  int       // for how many it was reached within the last window
	Skipped  int64     // signals without a value for Per, Distinct or Sum, or for which When cannot be evaluated
	Full     bool      // within the last window, subjects had to share a count
	First    time.Time // when its first signal was observed; zero: there was none
	Chart    Chart
}

// Chart is what a rule counted over its last window, for all subjects together: signals, or the wholes of a sum.
type Chart struct {
	From   time.Time
	Step   time.Duration
	Values []int64 // at most 61, oldest first
}

// Status returns the status of each rule by its name.
func (e *Engine) Status(now time.Time) map[string]Status {
	out := map[string]Status{}
	for _, c := range e.counters {
		c.status(steps(now), out)
	}
	return out
}

// Firsts returns Status.First of each rule that had a signal, by its name.
func (e *Engine) Firsts() map[string]time.Time {
	out := map[string]time.Time{}
	for _, c := range e.counters {
		c.firsts(out)
	}
	return out
}

// usage is what each counter notes about its signals and its memory.
type usage struct {
	e       *Engine
	per     int // index into pers
	bytes   int64
	shared  int64 // when a subject last had to share a count
	first   int64 // when the first signal was observed; 0: never
	skipped int64

	charts  map[int64]*chart // by window
	pending [4]moment        // the last seconds, which are not in the charts yet
}

// open reports whether each operator may know of a signal, and it is real.
func (s *Signal) open() bool { return !s.Exercise && s.Marking == "" }

func (u *usage) skip(s *Signal) {
	if s.open() {
		u.skipped++
	}
}

// note notes that a signal counted for so much.
func (u *usage) note(s *taken, at, n int64) {
	if !s.open() {
		return
	}
	if u.first == 0 {
		u.first = max(at, s.now-maxFirstAge, 1)
	}
	m := &u.pending[at/second%int64(len(u.pending))]
	if m.at != at/second {
		u.flush(m)
		m.at = at / second
	}
	m.n = plus(m.n, n)
}

// maxFirstAge is how long before its arrival a first signal counts as observed at most. Otherwise one with a
// wrong date would begin an absence that is long over.
const maxFirstAge = 3600 * second

func (u *usage) flush(m *moment) {
	if m.n > 0 {
		for _, c := range u.charts {
			c.add(*m)
		}
	}
	m.n = 0
}

// chartOf makes sure that there is a chart for a window.
func (u *usage) chartOf(window int64) {
	if u.charts == nil {
		u.charts = map[int64]*chart{}
	}
	if u.charts[window] == nil {
		u.charts[window] = &chart{width: max((window/second+chartBars-1)/chartBars, 1)}
	}
}

// firstOf returns Status.First of a rule.
func (u *usage) firstOf(r *Rule) time.Time {
	if u.first == 0 || !r.First.IsZero() {
		return r.First
	}
	return timeOf(u.first)
}

// statusOf returns the part of a rule's status that all counters have. unit is one whole of what it counts.
func (u *usage) statusOf(r *Rule, now, unit int64) Status {
	for i := range u.pending {
		u.flush(&u.pending[i])
	}
	window := int64(r.Window / step)
	c := u.charts[window]
	from, to := (now-window)/second/c.width, now/second/c.width
	v := Chart{From: timeOf(from * c.width * second), Step: time.Duration(c.width) * time.Second, Values: make([]int64, to-from+1)}
	for _, bar := range c.bars {
		if bar.at >= from && bar.at <= to {
			v.Values[bar.at-from] = bar.n / unit
		}
	}
	return Status{Skipped: u.skipped, Full: u.shared > 0 && now <= u.shared+window, First: u.firstOf(r), Chart: v}
}

const chartBars = 60

// chart is a ring of sums over equal periods.
type chart struct {
	width int64                 // of a bar, in seconds
	bars  [chartBars + 4]moment // at is the number of the bar since 1970
}

func (c *chart) add(m moment) {
	n := m.at / c.width
	bar := &c.bars[n%int64(len(c.bars))]
	if bar.at < n {
		*bar = moment{at: n}
	}
	if bar.at == n {
		bar.n = plus(bar.n, m.n)
	}
}

// plus adds two numbers that are not negative, up to the largest int64.
func plus(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }

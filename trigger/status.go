package trigger

import (
	"math"
	"time"
)

// Status is the current state of a rule. Its numbers leave out exercises and marked signals.
type Status struct {
	Subjects int       // Subjects is how many subjects have a count.
	Reached  int       // Reached is how many subjects reached the threshold within the last window.
	Skipped  int64     // Skipped counts signals that lack a value for Per, Distinct or Sum, or that make When fail.
	Full     bool      // Full means that subjects had to share a count within the last window.
	First    time.Time // First is when the first signal was observed, or zero if there was none.
	Chart    Chart
}

// Chart shows what a rule counted over its last window, for all subjects together. The values are numbers of signals,
// or whole units for a sum.
type Chart struct {
	From   time.Time
	Step   time.Duration
	Values []int64 // There are at most 61 values, oldest first.
}

// Status returns the status of each rule by its name.
func (e *Engine) Status(now time.Time) map[string]Status {
	out := map[string]Status{}
	for _, c := range e.counters {
		c.collectStatus(toTicks(now), out)
	}
	return out
}

// Firsts returns Status.First for each rule that has had a signal, by the rule's name.
func (e *Engine) Firsts() map[string]time.Time {
	out := map[string]time.Time{}
	for _, c := range e.counters {
		c.collectFirsts(out)
	}
	return out
}

// counterBase holds what both kinds of counter record about their signals and their memory.
type counterBase struct {
	engine     *Engine
	grouping   int // grouping is an index into groupings.
	bytes      int64
	lastPooled int64 // lastPooled is when a subject last had to share a count.
	first      int64 // first is when the first signal was observed, or 0 if there was none.
	skipped    int64

	charts  map[int64]*chart // The key is the length of the window.
	pending [4]sample        // pending holds the last few seconds, which are not in the charts yet.
}

// isVisible reports whether a signal is real and has no marking, so that every operator may know about it.
func (s *Signal) isVisible() bool { return !s.Exercise && s.Marking == "" }

func (c *counterBase) countSkipped(s *Signal) {
	if s.isVisible() {
		c.skipped++
	}
}

// addToCharts records for the status that a signal counted as n at the time at.
func (c *counterBase) addToCharts(s *pendingSignal, at, n int64) {
	if !s.isVisible() {
		return
	}
	if c.first == 0 {
		c.first = max(at, s.now-maxFirstAge, 1)
	}
	pending := &c.pending[at/ticksPerSecond%int64(len(c.pending))]
	if pending.at != at/ticksPerSecond {
		c.flushPending(pending)
		pending.at = at / ticksPerSecond
	}
	pending.n = addSaturating(pending.n, n)
}

// maxFirstAge limits how long before its arrival a first signal counts as observed. Without the limit, a signal with
// a wrong date would start an absence in the distant past.
const maxFirstAge = 3600 * ticksPerSecond

// flushPending moves the count of a pending second into the charts.
func (c *counterBase) flushPending(s *sample) {
	if s.n > 0 {
		for _, chart := range c.charts {
			chart.addSample(*s)
		}
	}
	s.n = 0
}

// ensureChart makes sure that there is a chart for a window.
func (c *counterBase) ensureChart(window int64) {
	if c.charts == nil {
		c.charts = map[int64]*chart{}
	}
	if c.charts[window] == nil {
		c.charts[window] = &chart{width: max((window/ticksPerSecond+chartBars-1)/chartBars, 1)}
	}
}

// findFirstSignal returns Status.First for a rule.
func (c *counterBase) findFirstSignal(r *Rule) time.Time {
	if c.first == 0 || !r.First.IsZero() {
		return r.First
	}
	return toTime(c.first)
}

// buildStatus returns the fields of a rule's status that both kinds of counter have. The chart's values are divided
// by unit.
func (c *counterBase) buildStatus(r *Rule, now, unit int64) Status {
	for i := range c.pending {
		c.flushPending(&c.pending[i])
	}
	window := int64(r.Window / tick)
	chart := c.charts[window]
	from := (now - window) / ticksPerSecond / chart.width
	to := now / ticksPerSecond / chart.width
	v := Chart{
		From:   toTime(from * chart.width * ticksPerSecond),
		Step:   time.Duration(chart.width) * time.Second,
		Values: make([]int64, to-from+1),
	}
	for _, bar := range chart.bars {
		if bar.at >= from && bar.at <= to {
			v.Values[bar.at-from] = bar.n / unit
		}
	}
	return Status{
		Skipped: c.skipped,
		Full:    c.lastPooled > 0 && now <= c.lastPooled+window,
		First:   c.findFirstSignal(r),
		Chart:   v,
	}
}

const chartBars = 60

// chart is a ring buffer of sums over equal periods.
type chart struct {
	width int64                 // width is the width of a bar in seconds.
	bars  [chartBars + 4]sample // A bar's field at is the number of its period since 1970.
}

func (c *chart) addSample(s sample) {
	n := s.at / c.width
	bar := &c.bars[n%int64(len(c.bars))]
	if bar.at < n {
		*bar = sample{at: n}
	}
	if bar.at == n {
		bar.n = addSaturating(bar.n, s.n)
	}
}

// addSaturating adds two numbers that are not negative. It returns the largest int64 instead of overflowing.
func addSaturating(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }

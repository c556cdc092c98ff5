package trigger

import (
	"cmp"
	"slices"
	"time"
)

// Late describes signals that arrived more than a window after they were observed. The engine no longer has the
// counts for that time, so Look counts again from the stored signals.
type Late struct {
	rules    []Rule
	from, to int64                // These are the times when the first and the last signal were observed.
	subjects map[Subject]struct{} // subjects is nil if there were too many subjects to remember.
}

// maxLateSubjects is how many subjects of late signals an engine remembers, for all its counters together.
const maxLateSubjects = 20_000

// lateCollector collects the late signals of one counter.
type lateCollector struct {
	Late
	maxDelay    int64 // maxDelay is 0 if there is no late signal.
	lastArrival int64
}

// addSignal records a late signal that was observed at the time at and has arrived now.
func (l *lateCollector) addSignal(e *Engine, subject *Subject, at, delay, now int64) {
	if l.maxDelay == 0 {
		l.Late = Late{from: at, to: at, subjects: map[Subject]struct{}{}}
	}
	l.from = min(l.from, at)
	l.to = max(l.to, at)
	l.maxDelay = max(l.maxDelay, delay)
	l.lastArrival = now
	if _, known := l.subjects[*subject]; known || l.subjects == nil {
		return
	}
	l.subjects[*subject] = struct{}{}
	if e.lateSubjects < maxLateSubjects {
		e.lateSubjects++
	} else {
		l.subjects = nil
	}
}

// takeSignals returns the collected signals and resets the collector. rules are the rules for which the signals were
// late. The second result is false if there are no such rules.
func (l *lateCollector) takeSignals(rules []Rule) (Late, bool) {
	late := l.Late
	late.rules = rules
	*l = lateCollector{}
	return late, len(rules) > 0
}

// Late returns the signals that have arrived more than a window late since the last call.
func (e *Engine) Late() (out []Late) {
	e.lateSubjects = 0
	for _, c := range e.counters {
		if l, ok := c.takeLate(); ok {
			out = append(out, l)
		}
	}
	return out
}

// Types returns the types of the signals that Look needs.
func (l Late) Types() []string { return l.rules[0].Types() }

// Reader calls each for every stored signal that arrived at or after from, always in the same order. It stops when
// each returns an error. each may keep the signal.
type Reader func(from time.Time, each func(*Signal) error) error

// maxSortedSignals is how many signals Look sorts at once. If there are more, Look reads the stored signals again.
const maxSortedSignals = 100_000

// Look counts the signals around the late ones in the order in which they were observed. It returns the firings that
// the late signals may have caused, or the error from read.
func (l Late) Look(cfg Config, read Reader) ([]Firing, error) {
	rules := slices.Clone(l.rules)
	windows := map[string]time.Duration{}
	longest := int64(0)
	for i := range rules {
		rules[i].Since = time.Time{}
		windows[rules[i].Name] = rules[i].Window
		longest = max(longest, int64(rules[i].Window/tick))
	}
	e, err := New(cfg, rules)
	if err != nil {
		return nil, err
	}
	var out []Firing
	collect := func(all []Firing) {
		for _, f := range all {
			_, isLateSubject := l.subjects[f.Subject]
			isRelevant := isLateSubject || l.subjects == nil || f.Shared
			inPeriod := toTicks(f.At) >= l.from && !f.At.After(toTime(l.to).Add(windows[f.Trigger]))
			if !f.Again && isRelevant && inPeriod {
				f.Late = true
				out = append(out, f)
			}
		}
	}
	// It takes the two windows before a signal to tell whether a firing is new or ongoing.
	s := signalSorter{
		from:      max(l.from-2*longest, 0),
		until:     l.to + longest,
		batchSize: cmp.Or(cfg.batchLimit, maxSortedSignals),
	}
	for more := true; more; {
		var next []storedSignal
		next, more, err = s.readBatch(read, func(x *Signal) bool { return e.Reads(x.Type) && l.matchesSubject(x) })
		if err != nil {
			return nil, err
		}
		for _, x := range next {
			collect(e.Advance(toTime(x.at - 1)))
			onTime := *x.Signal
			onTime.At = toTime(x.at)
			onTime.Received = toTime(x.at)
			found := e.Take(&onTime)
			for i := range found {
				found[i].Signal = x.Signal
			}
			collect(found)
		}
	}
	collect(e.Advance(toTime(s.until)))
	return out, nil
}

// matchesSubject reports whether a signal is about one of the subjects of the late signals.
func (l *Late) matchesSubject(s *Signal) bool {
	return l.subjects == nil || slices.ContainsFunc(s.appendSubjects(nil, l.rules[0].Per), func(subject Subject) bool {
		_, ok := l.subjects[subject]
		return ok
	})
}

// storedSignal is a signal and the time at which it counts.
type storedSignal struct {
	at int64
	*Signal
}

// signalSorter reads signals in the order in which they were observed, in batches of a bounded size.
type signalSorter struct {
	from, until int64
	returned    int // This many signals with the time from have already been returned.
	batchSize   int
}

// readBatch returns the next signals for which wanted is true, and reports whether there are more.
func (s *signalSorter) readBatch(read Reader, wanted func(*Signal) bool) (out []storedSignal, more bool, err error) {
	sortAndTruncate := func() {
		slices.SortStableFunc(out, func(a, b storedSignal) int { return cmp.Compare(a.at, b.at) })
		if len(out) > s.batchSize {
			out = out[:s.batchSize]
			more = true
		}
	}
	seenAtStart := 0
	err = read(toTime(s.from), func(x *Signal) error {
		at := x.observedTick()
		if at < s.from || at > s.until || !wanted(x) {
			return nil
		}
		if at == s.from {
			seenAtStart++
			if seenAtStart <= s.returned {
				return nil
			}
		}
		out = append(out, storedSignal{at: at, Signal: x})
		if len(out) >= 2*s.batchSize {
			sortAndTruncate()
		}
		return nil
	})
	sortAndTruncate()
	for _, x := range out {
		if x.at != s.from {
			s.from = x.at
			s.returned = 0
		}
		s.returned++
	}
	return out, more, err
}

package trigger

import (
	"cmp"
	"slices"
	"time"
)

// Late is signals that arrived later than the windows of some rules. The engine has forgotten what was
// around them, so Look counts that again from the stored signals.
type Late struct {
	rules    []Rule
	from, to int64                // when the first and the last of them were observed
	subjects map[Subject]struct{} // whom they are about; nil: too many to tell
}

// lateSubjects is how many subjects of late signals an engine remembers, for all its counters together.
const lateSubjects = 20_000

// lateness collects the late signals of a counter.
type lateness struct {
	Late
	most    int64 // how late the latest was; 0: there is none
	arrived int64 // when the last one arrived
}

func (l *lateness) note(e *Engine, who *Subject, at, by, now int64) {
	if l.most == 0 {
		l.Late = Late{from: at, to: at, subjects: map[Subject]struct{}{}}
	}
	l.from, l.to, l.most, l.arrived = min(l.from, at), max(l.to, at), max(l.most, by), now
	if _, known := l.subjects[*who]; known || l.subjects == nil {
		return
	}
	if l.subjects[*who] = struct{}{}; e.lateSubjects < lateSubjects {
		e.lateSubjects++
	} else {
		l.subjects = nil
	}
}

// take returns what was collected, for the rules for which it is late, and starts empty.
func (l *lateness) take(rules []Rule) (Late, bool) {
	late := l.Late
	late.rules, *l = rules, lateness{}
	return late, len(rules) > 0
}

// Late returns the signals that arrived later than a window since the last call.
func (e *Engine) Late() (out []Late) {
	e.lateSubjects = 0
	for _, c := range e.counters {
		if l, ok := c.overdue(); ok {
			out = append(out, l)
		}
	}
	return out
}

// Types returns the types of the signals that Look needs.
func (l Late) Types() []string { return l.rules[0].Types() }

// Reader calls each for the stored signals that arrived from a time on, always in the same order, until it
// returns an error. each may keep the signal.
type Reader func(from time.Time, each func(*Signal) error) error

// lookSignals is how many signals Look sorts at once. It reads again for more.
const lookSignals = 100_000

// Look counts the signals around the late ones in the order in which they were observed, and returns the
// firings that they can have caused. The error is that of read.
func (l Late) Look(cfg Config, read Reader) ([]Firing, error) {
	rules, windows, longest := slices.Clone(l.rules), map[string]time.Duration{}, int64(0)
	for i := range rules {
		rules[i].Since = time.Time{}
		windows[rules[i].Name], longest = rules[i].Window, max(longest, int64(rules[i].Window/step))
	}
	e, err := New(cfg, rules)
	if err != nil {
		return nil, err
	}
	var out []Firing
	collect := func(all []Firing) {
		for _, f := range all {
			_, ours := l.subjects[f.Subject]
			if !f.Again && (ours || l.subjects == nil || f.Shared) && steps(f.At) >= l.from && !f.At.After(timeOf(l.to).Add(windows[f.Trigger])) {
				f.Late = true
				out = append(out, f)
			}
		}
	}
	// Two windows before a signal say whether a firing goes on at it.
	s := sorter{from: max(l.from-2*longest, 0), until: l.to + longest, most: cmp.Or(cfg.times, lookSignals)}
	for more := true; more; {
		var next []stored
		if next, more, err = s.next(read, func(x *Signal) bool { return e.Reads(x.Type) && l.about(x) }); err != nil {
			return nil, err
		}
		for _, x := range next {
			collect(e.Advance(timeOf(x.at - 1)))
			onTime := *x.Signal
			onTime.At, onTime.Received = timeOf(x.at), timeOf(x.at)
			found := e.Take(&onTime)
			for i := range found {
				found[i].Signal = x.Signal
			}
			collect(found)
		}
	}
	collect(e.Advance(timeOf(s.until)))
	return out, nil
}

// about reports whether a signal is about one of the subjects of the late ones.
func (l *Late) about(s *Signal) bool {
	return l.subjects == nil || slices.ContainsFunc(s.subjects(nil, l.rules[0].Per), func(who Subject) bool {
		_, ok := l.subjects[who]
		return ok
	})
}

// stored is a signal and the time at which it counts.
type stored struct {
	at int64
	*Signal
}

// sorter reads signals in the order of their observation, a bounded number at a time.
type sorter struct {
	from, until int64
	done        int // so many of those that were observed at the time from have been returned
	most        int
}

// next returns the next signals that are wanted, and whether there are more.
func (s *sorter) next(read Reader, wanted func(*Signal) bool) (out []stored, more bool, err error) {
	cut := func() {
		slices.SortStableFunc(out, func(a, b stored) int { return cmp.Compare(a.at, b.at) })
		if len(out) > s.most {
			out, more = out[:s.most], true
		}
	}
	same := 0
	err = read(timeOf(s.from), func(x *Signal) error {
		at := x.observed()
		if at < s.from || at > s.until || !wanted(x) {
			return nil
		}
		if at == s.from {
			if same++; same <= s.done {
				return nil
			}
		}
		if out = append(out, stored{at: at, Signal: x}); len(out) >= 2*s.most {
			cut()
		}
		return nil
	})
	cut()
	for _, x := range out {
		if x.at != s.from {
			s.from, s.done = x.at, 0
		}
		s.done++
	}
	return out, more, err
}

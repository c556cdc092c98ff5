package refusing

import (
	"cmp"
	"maps"
	"slices"
	"time"
	"unique"

	"andon/internal/lib/timex"
)

// This file has the rule by which a period of refusals begins and ends.

const (
	// Memory is how long a Window keeps requests.
	Memory = 10 * time.Minute

	// MinRequests is how many requests it takes to say that most are refused.
	MinRequests = 20

	// A period is over when at least minServed requests have been served in at least calmTime, and servedPerRefusal for
	// each one that was refused. That is far from the half at which it begins, so that it does not page again and again.
	calmTime         = 30 * time.Second
	minServed        = 10
	servedPerRefusal = 10

	// otherCallersFor is how long another caller counts as being served after its last request.
	otherCallersFor = 5 * time.Minute

	// currentFor is how long one caller's refusals can begin a period. Otherwise the others' silence alone would do so.
	currentFor = time.Minute

	slotLength = 5 * time.Second

	// Beyond this many counts in a slot, further callers are counted together as manyCallers.
	maxServedCounts  = 64
	maxRefusedCounts = 256
	manyCallers      = ""
)

// Requests is a number of requests that a gateway has reported together.
type Requests struct {
	First, Last time.Time
	Count       int64
	Caller      string // never empty

	IsServed bool
	Problem  Problem // zero unless it has refused them
}

type countKey struct {
	caller   string
	isServed bool
	problem  unique.Handle[Problem] // zero for requests that were not refused
}

func (k countKey) isRefused() bool { return k.problem != unique.Handle[Problem]{} }

type slot struct {
	start       time.Time
	lastRefusal time.Time // zero if it has none
	counts      map[countKey]int64
}

// Window has the recent requests of a model, a filter's scope or an installation. The zero value is empty.
type Window struct {
	slots []*slot // the oldest first
}

// Add counts requests. Refused ones are dated by the first and all others by the last, so that no period overstates
// the share of refusals.
func (w *Window) Add(r Requests) {
	key := countKey{caller: r.Caller, isServed: r.IsServed}
	at, limit := r.Last, maxServedCounts
	if r.Problem != (Problem{}) {
		key.problem = unique.Make(r.Problem)
		at, limit = r.First, maxRefusedCounts
	}
	s := w.openSlot(at.Truncate(slotLength))
	if key.isRefused() {
		s.lastRefusal = timex.Later(s.lastRefusal, r.Last)
	}
	if s.counts[key] == 0 && len(s.counts) >= limit {
		key.caller = manyCallers
	}
	s.counts[key] += r.Count
}

func (w *Window) openSlot(start time.Time) *slot {
	i, exists := slices.BinarySearchFunc(w.slots, start, func(s *slot, start time.Time) int { return s.start.Compare(start) })
	if !exists {
		w.slots = slices.Insert(w.slots, i, &slot{start: start, counts: map[countKey]int64{}})
	}
	return w.slots[i]
}

// Forget drops what is too old, and what lies far in the future because the clock was set back.
func (w *Window) Forget(now time.Time) {
	w.slots = slices.DeleteFunc(w.slots, func(s *slot) bool { return now.Sub(s.start) > Memory || s.start.Sub(now) > time.Minute })
}

// IsEmpty reports whether the window has no requests.
func (w *Window) IsEmpty() bool { return len(w.slots) == 0 }

// CountRefused returns how many requests each problem has refused since a time.
func (w *Window) CountRefused(since time.Time) map[Problem]int64 {
	counts := map[Problem]int64{}
	for _, s := range w.slots {
		if s.lastRefusal.IsZero() || s.lastRefusal.Before(since) {
			continue
		}
		for key, count := range s.counts {
			if key.isRefused() {
				counts[key.problem.Value()] += count
			}
		}
	}
	return counts
}

// share counts the requests of one or several callers.
type share struct{ requests, served, refused int64 }

func (s share) plus(key countKey, count int64) share {
	s.requests += count
	if key.isServed {
		s.served += count
	}
	if key.isRefused() {
		s.refused += count
	}
	return s
}

func (s share) isMostlyRefused() bool { return s.requests >= MinRequests && 2*s.refused > s.requests }

// period adds up the requests since some time.
type period struct {
	all            share
	byCaller       map[string]share
	byProblem      map[Problem]int64
	refusedCallers int

	lately    map[string]bool // the callers that were served within otherCallersFor, even if that was before the period
	isCurrent bool            // It has a refusal within currentFor.
}

func (p *period) add(key countKey, count int64) {
	if key.isRefused() {
		p.byProblem[key.problem.Value()] += count
		if p.byCaller[key.caller].refused == 0 {
			p.refusedCallers++
		}
	}
	p.all = p.all.plus(key, count)
	p.byCaller[key.caller] = p.byCaller[key.caller].plus(key, count)
}

// isMostlyRefused reports whether most requests were refused. The caller with the most refusals does not count while
// others are served, because its own requests can be the cause.
func (p *period) isMostlyRefused() bool {
	if !p.all.isMostlyRefused() {
		return false
	}
	var largest share
	var name string
	for caller, own := range p.byCaller {
		if caller != manyCallers && cmp.Or(cmp.Compare(own.refused, largest.refused), cmp.Compare(largest.served, own.served)) > 0 {
			largest, name = own, caller
		}
	}
	others := share{requests: p.all.requests - largest.requests, served: p.all.served - largest.served, refused: p.all.refused - largest.refused}
	if others.refused == 0 && (!p.isCurrent || len(p.lately) > 1 || len(p.lately) == 1 && !p.lately[name]) {
		return false // A busy caller's requests alone can fill the pause between those of the others.
	}
	return others.served == 0 || others.isMostlyRefused()
}

// findMainProblem returns the problem that has refused the most requests.
func (p *period) findMainProblem() Problem {
	return slices.MaxFunc(slices.Collect(maps.Keys(p.byProblem)), func(a, b Problem) int {
		return cmp.Or(cmp.Compare(p.byProblem[a], p.byProblem[b]), cmp.Compare(a.Key(), b.Key()))
	})
}

// Query asks whether most of the latest requests were refused.
type Query struct {
	Complete   time.Time         // All gateways have reported everything up to this time.
	Known      map[string]Record // by Problem.Key. The refusals of a period that has ended do not count again.
	MinCallers int               // how many must have been refused
}

// Find returns the problem for which most of the latest requests were refused, or false if there is none.
func (w *Window) Find(q Query) (found Finding, isFound bool) {
	if !slices.ContainsFunc(w.slots, func(s *slot) bool { return !s.lastRefusal.IsZero() }) {
		return Finding{}, false
	}
	p := period{byCaller: map[string]share{}, byProblem: map[Problem]int64{}, lately: w.findServed(q.Complete.Add(-otherCallersFor))}
	for _, s := range slices.Backward(w.slots) {
		// Another gateway may have served requests at the same time, and not have reported them yet.
		isEarly := s.lastRefusal.After(q.Complete)
		p.isCurrent = p.isCurrent || q.Complete.Sub(s.lastRefusal) <= currentFor
		for key, count := range s.counts {
			if !key.isRefused() || !isEarly && s.start.After(q.Known[key.problem.Value().Key()].EndedAt) {
				p.add(key, count)
			}
		}
		isClearer := 2*p.all.refused-p.all.requests > 2*found.Refused-found.Requests
		if isClearer && p.refusedCallers >= q.MinCallers && p.isMostlyRefused() {
			found = Finding{Problem: p.findMainProblem(), From: s.start, Refused: p.all.refused, Requests: p.all.requests}
			isFound = true
		}
	}
	return found, isFound && !IsOver(found.Problem, q.Complete, w)
}

// findServed returns the callers that were served since a time.
func (w *Window) findServed(since time.Time) map[string]bool {
	callers := map[string]bool{}
	for _, s := range slices.Backward(w.slots) {
		if s.start.Before(since) {
			break
		}
		for key := range s.counts {
			if key.isServed {
				callers[key.caller] = true
			}
		}
	}
	return callers
}

// IsOver reports whether the latest requests in some windows show that a problem no longer refuses many.
func IsOver(problem Problem, complete time.Time, windows ...*Window) bool {
	var slots []*slot
	for _, w := range windows {
		slots = append(slots, w.slots...)
	}
	slices.SortFunc(slots, func(a, b *slot) int { return b.start.Compare(a.start) })
	handle := unique.Make(problem)
	var served, refused int64
	for i, s := range slots {
		for key, count := range s.counts {
			if key.isServed {
				served += count
			} else if key.problem == handle {
				refused += count
			}
		}
		isLast := i == len(slots)-1
		if !isLast && slots[i+1].start.Equal(s.start) {
			continue // Another window has the rest of this slot.
		}
		if refused > served { // What was served before these refusals proves nothing.
			return false
		}
		hasCalmTime := isLast || complete.Sub(slots[i+1].start) > calmTime
		if hasCalmTime && served >= minServed {
			return refused*servedPerRefusal <= served
		}
	}
	return false
}

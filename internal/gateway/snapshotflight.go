package gateway

import (
	"slices"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/order"
)

// flight counts calls by model, state and age. The first index is model.place; 0 stands for
// routes that name no model.
type flight [][flightStates][len(order.FlightAges) + 1]int32

// flightSize is the length of a flight.
func (g *Gateway) flightSize() int { return len(g.catalog().Indexed) + 1 }

// flightStates are the states of a call that is in the registry: running, cut, gone.
const flightStates = 3

var flightNames = [flightStates]string{running: "running", cut: "cut", gone: "gone"}

// count adds one call.
func (f flight) count(c *call, now time.Time) {
	state := c.state.Load()
	if state < 0 || state >= flightStates || c.model == nil || c.model.Index >= len(f) {
		return
	}
	f[c.model.Index][state][flightAge(now.Sub(c.began))]++
}

func flightAge(d time.Duration) int {
	sec := int64(d / time.Second)
	for i, most := range order.FlightAges {
		if sec < most {
			return i
		}
	}
	return len(order.FlightAges)
}

func (f flight) add(o flight) {
	for i := range o {
		for s := range o[i] {
			for a, n := range o[i][s] {
				f[i][s][a] += n
			}
		}
	}
}

// flightRow is one row of a flight that is not zero.
type flightRow struct {
	place, state int
	ages         [len(order.FlightAges) + 1]int32
}

func (f flight) lines() (out []flightRow) {
	for i := range f {
		for s, ages := range f[i] {
			if ages != ([len(order.FlightAges) + 1]int32{}) {
				out = append(out, flightRow{i, s, ages})
			}
		}
	}
	return out
}

// describeFlight returns the counts with the names of the wanted models. Routes that name no model
// are always included, since they may concern any.
func (g *Gateway) describeFlight(lines []flightRow, wanted func(string) bool) []order.InFlight {
	out, placed := []order.InFlight{}, g.catalog().Indexed
	for _, l := range lines {
		x := order.InFlight{State: flightNames[l.state]}
		if l.place > 0 {
			m := placed[l.place-1]
			if x.Model = m.Name; !wanted(m.CountsAs) && !wanted(m.Name) {
				continue
			}
		}
		for a, n := range l.ages {
			x.Ages[a] = int64(n)
		}
		out = append(out, x)
	}
	return out
}

// Limits of the stored captures: a command may change what is in force hundreds of times.
const (
	keptCaptures = 256
	captureTime  = 10 * time.Minute
	keptRules    = 1 << 21 // corrections that they hold in lists: 16 MiB
)

// capture is the state immediately before a ruleset was enforced, for evidence. It costs no
// time when an order comes into force: the ruleset before is immutable and shares memory with
// the next one, and the calls are counted by the sweep, which visits them anyway.
type capture struct {
	at     time.Time    // when the sweep began
	before *rulesetView // nil: none
	after  uint64       // revision of the new ruleset
	extra  int          // emergency corrections in force after the change
	stale  bool
	flight []flightRow
}

// rulesetView is a ruleset without what evidence does not need: without keys, since there may be a
// million, and without its named lists, since a replaced version of a list must not be stored.
type rulesetView struct {
	ruleset
	rules []*correction.Correction // replaces policy, if that contains lists
}

// as returns the ruleset for a snapshot that is taken now.
func (rl *ruleset) as() *rulesetView {
	if rl == nil {
		return nil
	}
	s := &rulesetView{ruleset: *rl}
	s.keys = identity.Keys{}
	return s
}

// past returns the ruleset for a capture, which is stored. Of its filters only the errors are kept,
// since each compiled one takes 150 KB or more.
func (rl *ruleset) past() *rulesetView {
	s := rl.as()
	if s == nil {
		return nil
	}
	s.screens = rl.screens.broken()
	if len(s.lists) == 0 {
		return s
	}
	s.rules = make([]*correction.Correction, 0, s.policy.Len())
	s.each(func(c *correction.Correction) bool { s.rules = append(s.rules, c); return true })
	s.policy, s.lists = nil, nil
	return s
}

// len is its number of corrections.
func (s *rulesetView) len() int {
	if s.policy != nil {
		return s.policy.Len()
	}
	return len(s.rules)
}

// each calls fn for each correction, the most severe first, until fn returns false.
func (s *rulesetView) each(fn func(*correction.Correction) bool) {
	if s.policy != nil {
		s.policy.Each(func(r *correction.Rule) bool { return fn(r.Correction) })
		return
	}
	for _, c := range s.rules {
		if !fn(c) {
			return
		}
	}
}

// captures holds the latest captures.
type captures struct {
	mu   sync.Mutex // never held by a request
	last capture    // of the sweep that has just run; not complete yet
	ring []capture  // the oldest first
}

// swept stores the calls that the workers of a sweep have counted. It runs after the callers
// have been told.
func (cs *captures) swept(at time.Time, workers []sweeper) {
	f := make(flight, len(workers[0].flight))
	for i := range workers {
		f.add(workers[i].flight)
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.last = capture{at: at, flight: f.lines()}
	old := 0
	for old < len(cs.ring) && at.Sub(cs.ring[old].at) > captureTime {
		old++
	}
	cs.ring = slices.Delete(cs.ring, 0, old)
}

// keep completes the capture of the last sweep with the ruleset before it, and stores it.
func (cs *captures) keep(before, after *ruleset, stale bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	x := cs.last
	x.before, x.after, x.extra, x.stale = before.past(), after.revision, after.extra, stale
	cs.ring = append(cs.ring, x)
	held, from := 0, len(cs.ring)
	for from > 0 && len(cs.ring)-from < keptCaptures && held <= keptRules {
		from--
		if b := cs.ring[from].before; b != nil {
			held += len(b.rules)
		}
	}
	cs.ring = slices.Delete(cs.ring, 0, from)
}

// of returns the capture of the first ruleset that included a revision. ok is false if it is
// not stored any more, or if the revision has not arrived yet.
func (cs *captures) of(revision uint64) (capture, bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, x := range cs.ring {
		was := uint64(0)
		if x.before != nil {
			was = x.before.revision
		}
		if was < revision && x.after >= revision {
			return x, true
		}
	}
	return capture{}, false
}

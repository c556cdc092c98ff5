// Package trigger counts signals and says when a trigger of the plan is reached.
//
// A count, a sum, a number of different values and a sequence stay reached whatever comes later, so
// they are asked with each signal: a rule is reached at a signal if some period as long as its window,
// both ends included, holds that signal and what the rule asks for. A share and an absence can be undone
// by signals that are still under way, so they are asked at each whole second up to which the signals
// are complete (Engine.Advance), over the window that ends there. Where a rule is reached it fires,
// unless it was reached for the same subject within one window before.
//
// Guarantees:
//   - The order in which signals arrive makes no difference to which subjects fire, if none
//     arrives later than its window. A later one is counted and makes nothing fire; see Late.
//   - Times are those at which things were observed, in steps of 10 ms. A signal from the future
//     counts as observed at its arrival. For an absence, so do a repetition and an alert that fires.
//   - The counts never take more memory than Config.Memory. A subject for which there is no room is
//     counted together with others, and their firings say so (Firing.Shared). Nothing that was counted
//     before is forgotten for it.
//
// An Engine does no input or output, and reads no clock. It is not safe for concurrent use.
package trigger

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"
	"time"

	"andon/signaltype"
)

// Firing says that a trigger is reached.
type Firing struct {
	Trigger string
	Subject Subject
	At      time.Time // when the signal was observed that reached it; for a share or an absence, the end of the window
	Count   int64     // what a window around that time holds, at least; of a sum, in wholes
	Whole   int64     // of a share: the signals of which Count is a part
	Total   int64     // Count when it fired, and all that was added at signals that reached it again
	Again   bool      // it goes on: it was reached for this subject within one window before. See Engine.AskAgain
	Shared  bool      // the count may include other subjects, so Subject names none
	Rough   bool      // the count may include signals from just outside the window, or signals were lost in it
	Late    bool      // it was found by Late.Look
	Signal  *Signal   // the signal at which it is reached; nil for a share or an absence
}

// Config is the size of an engine.
type Config struct {
	// Memory is how many bytes the counts may take; 0 means DefaultMemory. Rules that count the same get
	// half of it at most. Each such set needs some kilobytes, however little it is.
	Memory int64

	times int // for tests: replaces sequenceTimes and lookSignals
}

// DefaultMemory is 1 GiB.
const DefaultMemory = 1 << 30

// Engine counts signals for a set of rules.
type Engine struct {
	cfg      Config
	routes   map[string]*routes // by type of signal
	counters []counter
	gauges   map[string]*gauge // by rule
	seed     maphash.Seed
	bytes    int64 // taken by all counters
	round    int   // how often AskAgain was called

	lateSubjects int // so many are remembered

	taken [ahead]taken
	out   []Firing

	// Buffers: for the subject that is being counted, and for the shard that is being rebuilt.
	unpacked place
	record   []byte
	slots    []slot
	records  []byte

	preloader preloader
}

// New returns an engine for these rules. Rules that count the same by the same subject share their
// counts, so that a signal costs little more with a thousand of them. The error names a rule whose
// condition or Per is wrong.
func New(cfg Config, rules []Rule) (*Engine, error) {
	cfg.Memory = cmp.Or(cfg.Memory, DefaultMemory)
	e := &Engine{cfg: cfg, routes: map[string]*routes{}, gauges: map[string]*gauge{}, seed: maphash.MakeSeed()}
	tables := map[string]*table{}
	for _, r := range rules {
		if err := e.add(r, tables); err != nil {
			return nil, fmt.Errorf("trigger %s: %w", r.Name, err)
		}
	}
	for _, t := range tables {
		t.sharedMask = t.poolMask()
	}
	return e, nil
}

// add adds a rule to the table that counts the same, or to a counter of its own.
func (e *Engine) add(r Rule, tables map[string]*table) error {
	if !slices.Contains(pers[:], r.Per) {
		return fmt.Errorf("cannot count signals per %q; use model, org, user or key", r.Per)
	}
	var c counter
	var u *usage
	matches := append([]Match{r.Match}, r.Then...)
	if r.Periodic() {
		g := newGauge(e, r)
		c, u, e.gauges[r.Name] = g, &g.usage, g
		if r.Of != "" {
			matches = append(matches, r.whole())
		}
	} else {
		id := r.counts()
		if t := tables[id]; t != nil {
			t.add(r)
			return nil
		}
		t := newTable(e, r)
		c, u, tables[id] = t, &t.usage, t
	}
	e.counters = append(e.counters, c)
	for i, m := range matches {
		if err := e.route(m, &route{to: c, input: i, usage: u, absent: r.Absent}); err != nil {
			return err
		}
	}
	return nil
}

// counts identifies what a rule counts, and by whom.
func (r *Rule) counts() string {
	id := fmt.Sprintf("%q %q %q %q", r.Match, r.Per, r.Distinct, r.Sum)
	switch {
	case r.Distinct != "": // see table.trim
		id += fmt.Sprint(bits.Len64(uint64(r.Window / step)))
	case len(r.Then) > 0:
		id += r.Digest()
	}
	return id
}

// Take counts a signal, and returns the rules that are reached at it. Signals are taken in the order
// of their arrival. The result is valid until the next call of Take, TakeAll or Advance.
func (e *Engine) Take(s *Signal) []Firing {
	return e.TakeAll([]*Signal{s})
}

// ahead is for how many signals at once an engine loads the counts.
const ahead = 16

// TakeAll is Take for several signals, in their order, and faster.
func (e *Engine) TakeAll(signals []*Signal) []Firing {
	e.out = e.out[:0]
	for some := range slices.Chunk(signals, ahead) {
		all := e.taken[:len(some)]
		for i, s := range some {
			x := &all[i]
			x.Signal, x.now, x.known, x.matched = s, steps(s.Received), [len(pers)]bool{}, x.matched[:0]
			if routes := e.routes[s.Type]; routes != nil {
				x.matched = routes.match(x.matched, s)
			}
		}
		e.preload(all)
		for i := range all {
			x, at := &all[i], all[i].observed()
			for _, r := range x.matched {
				if r.absent && (x.Repeated || x.Type == signaltype.AlertFiring) { // it still goes on, however long ago it began
					r.to.take(x, x.now, r.input)
				} else {
					r.to.take(x, at, r.input)
				}
			}
		}
	}
	return e.out
}

// taken is a signal while it is counted.
type taken struct {
	*Signal
	now     int64 // when it arrived
	matched []*route
	known   [len(pers)]bool // which of about are set
	about   [len(pers)]about
}

// pers are the values of Rule.Per.
var pers = [...]string{"", "model", "org", "user", "key"}

// about is whom a signal is about, for one of pers.
type about struct {
	subjects []Subject
	ids      []uint64
}

// subjects returns whom a signal is about. per is an index into pers.
func (e *Engine) subjects(s *taken, per int) *about {
	a := &s.about[per]
	if !s.known[per] {
		s.known[per], a.subjects, a.ids = true, s.subjects(a.subjects[:0], pers[per]), a.ids[:0]
		for _, who := range a.subjects {
			a.ids = append(a.ids, e.id(who))
		}
	}
	return a
}

// id returns the hash of a subject. Its highest bit is set for exercises and marked signals.
func (e *Engine) id(who Subject) uint64 {
	id := maphash.Comparable(e.seed, who) >> 1
	if who.Exercise || who.Marking != "" {
		id |= 1 << 63
	}
	return id
}

// Reads reports whether a rule counts signals of a type.
func (e *Engine) Reads(signal string) bool { return e.routes[signal] != nil }

// Advance says that the signals that were observed up to a time have been taken, and returns the shares
// and absences that are reached up to then. The result is valid until the next call of Take or Advance.
func (e *Engine) Advance(complete time.Time) []Firing {
	e.out = e.out[:0]
	for _, c := range e.counters {
		c.advance(steps(complete))
	}
	return e.out
}

// AskAgain has each firing that goes on reported at its next signal. Without it, that is reported at
// most once a second, and when its total has grown tenfold.
func (e *Engine) AskAgain() { e.round++ }

// Gap says that signals for a rule may have been lost in a period. An absence is not reached while its
// window overlaps the period, and a share is Rough then. Other rules stay reached whatever was lost.
func (e *Engine) Gap(rule string, from, to time.Time) {
	if g := e.gauges[rule]; g != nil {
		g.gap(steps(from), steps(to))
	}
}

// Bytes returns how much memory the counts take.
func (e *Engine) Bytes() int64 { return e.bytes }

// Tenfolds returns how often a total is ten times a rule's count: 0 below 10 × count, 1 below 100 × count.
func Tenfolds(total, count int64) (n int) {
	for total /= 10; total >= max(count, 1); total /= 10 {
		n++
	}
	return n
}

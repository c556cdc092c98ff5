package triage

import (
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

// What signals may cost in the ledger. Beyond it they go to the signal log.
const (
	EntriesPerCase = 100   // signals of a case; as many again for repetitions
	CasesPerHour   = 200   // that one sender opens; further keys share the sender's overflow case
	EntriesPerHour = 2_000 // of one sender, except those that open a case or raise its severity
)

// spending is what a sender's signals have cost within an hour.
type spending struct {
	since          time.Time
	cases, entries int
}

// Batch decides where the signals of one request go: to which case, and whether into the ledger or
// the signal log. It changes neither the book nor the counts. Its events are valid if they are
// applied in order to the book as it was; only one batch may be in use at a time.
type Batch struct {
	Events []incident.Event
	Logged []Logged

	book     *incident.Book
	counts   *Counts
	meta     incident.Meta
	spent    spending
	received int // new signals among Events
	opened   int // new cases
	byKey    map[incident.Key]*target
	byID     map[string]*target
	signals  map[[2]string]*incident.Signal // by source and dedup key, as the events leave them
	keys     map[uint64]time.Time           // dedup keys in Logged, with their ends
}

// target is a case as the events of a batch leave it.
type target struct {
	id     string
	active bool // it takes signals
	Activity
}

// Placement says where a signal went.
type Placement struct {
	Case     string
	Signal   string // its id in the ledger; "" if only the signal log has it
	Repeated bool
	Logged   int // its place in Batch.Logged; -1: none
}

// NewBatch returns an empty batch of a sender.
func NewBatch(b *incident.Book, c *Counts, sender string, now time.Time) *Batch {
	x := &Batch{book: b, counts: c, meta: incident.Meta{At: now, Actor: sender}, spent: spending{since: now},
		byKey: map[incident.Key]*target{}, byID: map[string]*target{}, signals: map[[2]string]*incident.Signal{}, keys: map[uint64]time.Time{}}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if s := c.spending[sender]; now.Sub(s.since).Abs() < time.Hour {
		x.spent = s
	}
	return x
}

// Written records that the events of the batch are in the ledger.
func (b *Batch) Written() {
	b.counts.mu.Lock()
	defer b.counts.mu.Unlock()
	b.counts.spending[b.meta.Actor] = b.spent
}

// Add places a signal that has passed its Check. The batch keeps x.
func (b *Batch) Add(x *incident.SignalSpec) Placement {
	if s := b.earlier(x.Source, x.Dedup); s.Matches(x) && !b.endedBefore(s.EndedAt, x) {
		sameObservation := !x.ObservedAt.IsZero() && x.ObservedAt.Equal(s.ObservedAt)
		if t := b.target(s.Case); t.active || sameObservation {
			return b.repeat(s, t, x)
		}
	}
	key, overflow := x.Key(), false
	t := b.collecting(key)
	if !t.active && b.spent.cases >= CasesPerHour {
		key, _ = x.OverflowKey(b.meta.Actor)
		t, overflow = b.collecting(key), true
	}
	if !t.active {
		follows := t.id
		t = &target{id: nth(b.book.NextCase(), b.opened), active: true}
		b.opened++
		b.spent.cases++
		b.byKey[key], b.byID[t.id] = t, t
		return b.enter(t, &incident.SignalReceived{SignalSpec: *x, Follows: follows, Overflow: overflow})
	}
	worse := Level(x.Severity).Worse(t.worst) && t.entries < incident.MaxCaseSignals
	repeats := b.repeatsLogged(t, x)
	if worse || repeats == "" && t.entries < EntriesPerCase && b.spent.entries < EntriesPerHour {
		return b.enter(t, &incident.SignalReceived{SignalSpec: *x})
	}
	return b.log(t, x, repeats)
}

// Count places a signal that only triggers have to see: it goes to the signal log, without a case.
func (b *Batch) Count(x *incident.SignalSpec) Placement {
	return b.log(none, x, b.repeatsLogged(none, x))
}

// repeatsLogged returns RepeatsLogged if the signal log has the signal already, else "".
func (b *Batch) repeatsLogged(t *target, x *incident.SignalSpec) string {
	if x.Dedup == "" {
		return ""
	}
	hash := b.counts.hash(b.meta.Actor, t.id, x)
	end, known := b.keys[hash]
	if !known {
		end, known = b.counts.known(hash)
	}
	if known && !b.endedBefore(end, x) {
		return RepeatsLogged
	}
	return ""
}

// End ends the sender's signal with a dedup key at a time, or now if that is zero or in the future.
// An empty source means any. It does nothing if the ledger has no such signal, or if that has ended
// or began later.
func (b *Batch) End(source, key string, at time.Time) Placement {
	s := b.earlier(source, key)
	if s == nil {
		return Placement{Logged: -1}
	}
	at = timex.EarlierNonZero(at, b.meta.At)
	p := Placement{Case: s.Case, Signal: s.ID, Repeated: true, Logged: -1}
	if !s.EndedAt.IsZero() && !s.EndedAt.After(b.meta.At) || at.Before(s.ObservedAt) {
		return p
	}
	b.change(s).EndedAt = at
	if b.spent.entries < EntriesPerHour {
		b.write(&incident.SignalEnded{Signal: s.ID, At: at.UTC()})
		return p
	}
	// A sender can end a signal and take that back again and again.
	end := &incident.SignalSpec{Type: s.Type, Source: s.Source, Title: s.Title, Dedup: s.Dedup, Marking: s.Marking, Exercise: s.Exercise, EndedAt: at}
	p.Logged = b.log(b.target(s.Case), end, s.ID).Logged
	return p
}

// endedBefore reports whether x is a new observation after the end of an earlier signal.
func (b *Batch) endedBefore(end time.Time, x *incident.SignalSpec) bool {
	switch {
	case end.IsZero() || end.After(b.meta.At) || x.EndedAt.Equal(end):
		return false
	case x.ObservedAt.IsZero():
		return true
	}
	return x.ObservedAt.After(end)
}

func (b *Batch) earlier(source, key string) *incident.Signal {
	if key == "" {
		return nil
	}
	if s := b.signals[[2]string{source, key}]; s != nil {
		return s
	}
	return b.counts.Current(b.book.Keyed(b.meta.Actor, source, key))
}

// change returns a copy of a signal, which the later signals of the batch see.
func (b *Batch) change(s *incident.Signal) *incident.Signal {
	x := *s
	b.signals[[2]string{s.Source, s.Dedup}], b.signals[[2]string{"", s.Dedup}] = &x, &x
	return &x
}

func (b *Batch) target(id string) *target {
	t := b.byID[id]
	if t == nil {
		k := b.book.Case(id)
		t = &target{id: id, Activity: b.counts.Activity(b.book, k)}
		t.active = b.book.Active(k) && !t.over(b.meta.At)
		b.byID[id] = t
	}
	return t
}

// none is the target of a key that never had a case.
var none = &target{}

func (b *Batch) collecting(key incident.Key) *target {
	if t := b.byKey[key]; t != nil {
		return t
	}
	if k := b.book.Collecting(key); k != nil {
		return b.target(k.ID)
	}
	return none
}

func (b *Batch) write(e incident.Event) {
	b.Events = append(b.Events, e)
	b.spent.entries++
}

// enter makes a new signal an entry.
func (b *Batch) enter(t *target, e *incident.SignalReceived) Placement {
	e.Signal, e.Case = nth(b.book.NextSignal(), b.received), t.id
	if ahead := e.ObservedAt.Sub(b.meta.At); ahead > 0 { // it counts as now
		e.ObservedAt, e.AheadMS = b.meta.At, ahead.Milliseconds()
	}
	b.write(e)
	b.received++
	if t.entries++; Level(e.Severity).Worse(t.worst) {
		t.worst = Level(e.Severity)
	}
	if e.Dedup != "" {
		b.change(e.Header(b.meta))
	}
	return Placement{Case: t.id, Signal: e.Signal, Logged: -1}
}

// repeat places the repetition of a signal of the ledger.
func (b *Batch) repeat(s *incident.Signal, t *target, x *incident.SignalSpec) Placement {
	worse := t.active && x.Severity.Worse(s.Severity)
	e := &incident.SignalRepeated{Signal: s.ID, EndedAt: x.EndedAt}
	if worse || !x.EndedAt.IsZero() {
		next := b.change(s)
		if worse {
			next.Severity = x.Severity
		}
		if !x.EndedAt.IsZero() {
			next.EndedAt = x.EndedAt
		}
	}
	if !worse && (t.repeated >= EntriesPerCase || b.spent.entries >= EntriesPerHour) {
		p := b.log(t, x, s.ID)
		p.Signal = s.ID
		return p
	}
	if t.active {
		e = s.Repetition(x)
	}
	b.write(e)
	t.repeated++
	return Placement{Case: t.id, Signal: s.ID, Repeated: true, Logged: -1}
}

func (b *Batch) log(t *target, x *incident.SignalSpec, repeats string) Placement {
	if x.Dedup != "" && (repeats == "" || repeats == RepeatsLogged && !x.EndedAt.IsZero()) {
		b.keys[b.counts.hash(b.meta.Actor, t.id, x)] = x.EndedAt
	}
	b.Logged = append(b.Logged, Logged{SignalSpec: x, Sender: b.meta.Actor, Case: t.id, Repeats: repeats, At: b.meta.At})
	return Placement{Case: t.id, Repeated: repeats != "", Logged: len(b.Logged) - 1}
}

// nth returns the id that comes n after one such as "s-7".
func nth(id string, n int) string { return id[:2] + strconv.Itoa(incident.Number(id)+n) }

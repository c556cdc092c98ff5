package triage

import (
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

// These limits bound the ledger entries that signals can cause. Further signals go to the signal log.
const (
	EntriesPerCase = 100   // A case has this many entries for signals, and as many for repetitions.
	CasesPerHour   = 200   // One sender opens this many cases. Further ones share its overflow case.
	EntriesPerHour = 2_000 // This is per sender. A signal that opens a case or raises its severity is exempt.
)

// senderUsage counts the cases and entries that a sender has caused in the hour that starts at since.
type senderUsage struct {
	since          time.Time
	cases, entries int
}

// Batch decides for each signal of one request which case it joins, and whether it goes to the ledger or the signal
// log. It changes neither the book nor the counts. Its events are valid only if they are applied in order to the
// unchanged book, so only one batch may be in use at a time.
type Batch struct {
	Events []incident.Event
	Logged []Logged

	state    *State
	book     *incident.Book
	counts   *Counts
	meta     incident.Meta
	usage    senderUsage
	received int // received counts the new signals among Events.
	opened   int // opened counts the new cases.
	byKey    map[incident.Key]*batchCase
	byID     map[string]*batchCase
	signals  map[[2]string]*incident.Signal // signals holds the updated signals, by source and dedup key.
	keys     map[uint64]time.Time           // keys maps the dedup keys in Logged to the ends of their signals.
}

// batchCase is a case as it will be after the events of the batch.
type batchCase struct {
	id             string
	acceptsSignals bool
	renewedAt      incident.Severity // renewedAt is the level of the worst new finding in this batch, if any.
	Activity
}

// Placement says where a signal went.
type Placement struct {
	Case     string
	Signal   string // Signal is the ID in the ledger, or "" if only the signal log has the signal.
	Repeated bool
	Logged   int // Logged is the index in Batch.Logged, or -1.
}

// NewBatch returns an empty batch for a sender.
func NewBatch(s *State, b *incident.Book, c *Counts, sender string, now time.Time) *Batch {
	batch := &Batch{
		state:   s,
		book:    b,
		counts:  c,
		meta:    incident.Meta{At: now, Actor: sender},
		usage:   senderUsage{since: now},
		byKey:   map[incident.Key]*batchCase{},
		byID:    map[string]*batchCase{},
		signals: map[[2]string]*incident.Signal{},
		keys:    map[uint64]time.Time{},
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if used := c.usage[sender]; now.Sub(used.since).Abs() < time.Hour {
		batch.usage = used
	}
	return batch
}

// Written records that the batch's events are in the ledger, so that they count toward the sender's limits.
func (b *Batch) Written() {
	b.counts.mu.Lock()
	defer b.counts.mu.Unlock()
	b.counts.usage[b.meta.Actor] = b.usage
}

// Add places a signal that has passed its Check. The batch keeps spec.
func (b *Batch) Add(spec *incident.SignalSpec) Placement {
	if s := b.findByDedupKey(spec.Source, spec.Dedup); s.Matches(spec) && !b.isNewAfterEnd(s.EndedAt, spec) {
		sameObservation := !spec.ObservedAt.IsZero() && spec.ObservedAt.Equal(s.ObservedAt)
		if target := b.loadCase(s.Case); target.acceptsSignals || sameObservation {
			return b.addRepetition(s, target, spec)
		}
	}
	key := spec.Key()
	overflow := false
	target := b.findCaseByKey(key)
	if !target.acceptsSignals && b.usage.cases >= CasesPerHour {
		key, _ = spec.OverflowKey(b.meta.Actor)
		target = b.findCaseByKey(key)
		overflow = true
	}
	if !target.acceptsSignals {
		follows := target.id
		target = &batchCase{id: offsetID(b.book.NextCase(), b.opened), acceptsSignals: true}
		b.opened++
		b.usage.cases++
		b.byKey[key] = target
		b.byID[target.id] = target
		return b.addToLedger(target, &incident.SignalReceived{SignalSpec: *spec, Follows: follows, Overflow: overflow})
	}
	worse := Level(spec.Severity).Worse(target.maxLevel) && target.entries < incident.MaxCaseSignals
	repeats := b.findLoggedRepeat(target, spec)
	if repeats == "" && b.isRenewal(target, spec) {
		target.renewedAt = Level(spec.Severity)
		return b.addToLedger(target, &incident.SignalReceived{SignalSpec: *spec, Again: true})
	}
	if worse || repeats == "" && target.entries < EntriesPerCase && b.usage.entries < EntriesPerHour {
		return b.addToLedger(target, &incident.SignalReceived{SignalSpec: *spec})
	}
	return b.addToSignalLog(target, spec, repeats)
}

// isRenewal reports whether a signal is a new finding, which gets an entry even if its case has had EntriesPerCase.
func (b *Batch) isRenewal(target *batchCase, spec *incident.SignalSpec) bool {
	hasRoom := target.entries < incident.MaxCaseSignals && b.usage.entries < EntriesPerHour
	return hasRoom && Level(spec.Severity).Worse(target.renewedAt) && b.state.isNewFinding(target, spec, b.meta)
}

// Count places a signal that only triggers need. The signal goes to the signal log and joins no case.
func (b *Batch) Count(spec *incident.SignalSpec) Placement {
	return b.addToSignalLog(noCase, spec, b.findLoggedRepeat(noCase, spec))
}

// findLoggedRepeat returns RepeatsLogged if the signal log already has the signal, and "" otherwise.
func (b *Batch) findLoggedRepeat(target *batchCase, spec *incident.SignalSpec) string {
	if spec.Dedup == "" {
		return ""
	}
	hash := b.counts.hashDedupKey(b.meta.Actor, target.id, spec)
	end, known := b.keys[hash]
	if !known {
		end, known = b.counts.findDedupKey(hash)
	}
	if known && !b.isNewAfterEnd(end, spec) {
		return RepeatsLogged
	}
	return ""
}

// End ends the sender's signal that has a dedup key. If at is zero or in the future, the signal ends now. An empty
// source matches any source. End does nothing if the ledger has no such signal, or if the signal has already ended or
// was observed after at.
func (b *Batch) End(source, key string, at time.Time) Placement {
	s := b.findByDedupKey(source, key)
	if s == nil {
		return Placement{Logged: -1}
	}
	at = timex.EarlierNonZero(at, b.meta.At)
	p := Placement{Case: s.Case, Signal: s.ID, Repeated: true, Logged: -1}
	if !s.EndedAt.IsZero() && !s.EndedAt.After(b.meta.At) || at.Before(s.ObservedAt) {
		return p
	}
	b.copyForUpdate(s).EndedAt = at
	if b.usage.entries < EntriesPerHour {
		b.appendEvent(&incident.SignalEnded{Signal: s.ID, At: at.UTC()})
		return p
	}
	// A sender could end and resume a signal without limit, so further ends go to the signal log.
	end := &incident.SignalSpec{
		Type:     s.Type,
		Source:   s.Source,
		Title:    s.Title,
		Dedup:    s.Dedup,
		Marking:  s.Marking,
		Exercise: s.Exercise,
		EndedAt:  at,
	}
	p.Logged = b.addToSignalLog(b.loadCase(s.Case), end, s.ID).Logged
	return p
}

// isNewAfterEnd reports whether spec is a new observation after the end of an earlier signal.
func (b *Batch) isNewAfterEnd(end time.Time, spec *incident.SignalSpec) bool {
	switch {
	case end.IsZero() || end.After(b.meta.At) || spec.EndedAt.Equal(end):
		return false
	case spec.ObservedAt.IsZero():
		return true
	}
	return spec.ObservedAt.After(end)
}

// findByDedupKey returns the sender's signal in the ledger or the batch that has a dedup key, or nil if there is
// none.
func (b *Batch) findByDedupKey(source, key string) *incident.Signal {
	if key == "" {
		return nil
	}
	if s := b.signals[[2]string{source, key}]; s != nil {
		return s
	}
	return b.counts.Current(b.book.Keyed(b.meta.Actor, source, key))
}

// copyForUpdate returns a copy of a signal that the caller may change. Later signals of the batch see the copy.
func (b *Batch) copyForUpdate(s *incident.Signal) *incident.Signal {
	signal := *s
	b.signals[[2]string{s.Source, s.Dedup}] = &signal
	b.signals[[2]string{"", s.Dedup}] = &signal
	return &signal
}

// loadCase returns the batch's view of a case, and reads it from the book on first use.
func (b *Batch) loadCase(id string) *batchCase {
	target := b.byID[id]
	if target == nil {
		k := b.book.Case(id)
		target = &batchCase{id: id, Activity: b.counts.Activity(b.book, k)}
		target.acceptsSignals = b.book.Active(k) && !target.hasExpired(b.meta.At) && len(k.Signals) < incident.MaxCaseSignals
		b.byID[id] = target
	}
	return target
}

// noCase is the result of findCaseByKey for a key that never had a case.
var noCase = &batchCase{}

// findCaseByKey returns the latest case that groups signals with this key, or noCase.
func (b *Batch) findCaseByKey(key incident.Key) *batchCase {
	if target := b.byKey[key]; target != nil {
		return target
	}
	if k := b.book.Collecting(key); k != nil {
		return b.loadCase(k.ID)
	}
	return noCase
}

func (b *Batch) appendEvent(e incident.Event) {
	b.Events = append(b.Events, e)
	b.usage.entries++
}

// addToLedger adds the entry for a new signal.
func (b *Batch) addToLedger(target *batchCase, e *incident.SignalReceived) Placement {
	e.Signal = offsetID(b.book.NextSignal(), b.received)
	e.Case = target.id
	if ahead := e.ObservedAt.Sub(b.meta.At); ahead > 0 { // A time in the future counts as now.
		e.ObservedAt = b.meta.At
		e.AheadMS = ahead.Milliseconds()
	}
	b.appendEvent(e)
	b.received++
	target.entries++
	if Level(e.Severity).Worse(target.maxLevel) {
		target.maxLevel = Level(e.Severity)
	}
	if e.Dedup != "" {
		b.copyForUpdate(e.Header(b.meta))
	}
	return Placement{Case: target.id, Signal: e.Signal, Logged: -1}
}

// addRepetition places the repetition of a signal that is in the ledger.
func (b *Batch) addRepetition(s *incident.Signal, target *batchCase, spec *incident.SignalSpec) Placement {
	worse := target.acceptsSignals && spec.Severity.Worse(s.Severity)
	e := &incident.SignalRepeated{Signal: s.ID, EndedAt: spec.EndedAt}
	if worse || !spec.EndedAt.IsZero() {
		next := b.copyForUpdate(s)
		if worse {
			next.Severity = spec.Severity
		}
		if !spec.EndedAt.IsZero() {
			next.EndedAt = spec.EndedAt
		}
	}
	if !worse && (target.repeated >= EntriesPerCase || b.usage.entries >= EntriesPerHour) {
		p := b.addToSignalLog(target, spec, s.ID)
		p.Signal = s.ID
		return p
	}
	if target.acceptsSignals {
		e = s.Repetition(spec)
	}
	b.appendEvent(e)
	target.repeated++
	return Placement{Case: target.id, Signal: s.ID, Repeated: true, Logged: -1}
}

// addToSignalLog places a signal in the signal log. repeats is the value for Logged.Repeats.
func (b *Batch) addToSignalLog(target *batchCase, spec *incident.SignalSpec, repeats string) Placement {
	if spec.Dedup != "" && (repeats == "" || repeats == RepeatsLogged && !spec.EndedAt.IsZero()) {
		b.keys[b.counts.hashDedupKey(b.meta.Actor, target.id, spec)] = spec.EndedAt
	}
	b.Logged = append(b.Logged, Logged{
		SignalSpec: spec,
		Sender:     b.meta.Actor,
		Case:       target.id,
		Repeats:    repeats,
		At:         b.meta.At,
	})
	return Placement{Case: target.id, Repeated: repeats != "", Logged: len(b.Logged) - 1}
}

// offsetID adds n to the number in an ID such as "s-7".
func offsetID(id string, n int) string { return id[:2] + strconv.Itoa(incident.Number(id)+n) }

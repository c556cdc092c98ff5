package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// Book has all restorations. The zero value is empty.
type Book struct {
	byID         paged.Map[string, Record]
	all          paged.List[Listed] // in the order of their requests
	live         []string
	byCorrection paged.Map[string, []string] // oldest first
	before       paged.Map[string, Baseline] // by correction
	numbers      incident.Numbering
	restored     uint64 // the entry with which the ledger last came from a backup
}

// Listed has enough of a restoration to skip it without loading it.
type Listed struct{ ID, Incident string }

// ListAll returns all restorations, oldest first, without loading them.
func (b *Book) ListAll() []Listed { return slices.Collect(paged.All(&b.all)) }

// Get returns a restoration; nil if there is none with this id.
func (b *Book) Get(id string) *Record { return paged.Get(&b.byID, id) }

// AllOf returns all restorations of a correction, oldest first.
func (b *Book) AllOf(correction string) []*Record {
	return slicesx.Map(paged.Value(&b.byCorrection, correction), b.Get)
}

// Live returns the restorations that have not ended, oldest first.
func (b *Book) Live() (out []*Record) {
	return slicesx.Map(b.live, b.Get)
}

// Of returns the latest restoration of a correction; nil if there is none.
func (b *Book) Of(correction string) *Record {
	ids := paged.Value(&b.byCorrection, correction)
	if len(ids) == 0 {
		return nil
	}
	return b.Get(ids[len(ids)-1])
}

// Baseline returns what was recorded when a correction took effect; nil if nothing was.
func (b *Book) Baseline(correction string) *Baseline { return paged.Get(&b.before, correction) }

// NextID returns the id of the next restoration.
func (b *Book) NextID() string { return "rs-" + strconv.Itoa(b.numbers.Number(paged.Len(&b.all)+1)) }

// Restored notes that the entries before this one came from a backup.
func (b *Book) Restored(entry uint64) {
	b.numbers.Reserve(paged.Len(&b.all))
	b.restored = entry
}

// Outdated reports whether a restoration comes from a backup and has not been closed since. The lost entries may
// have had a breach.
func (b *Book) Outdated(r *Record) bool {
	since := r.History[0].Entry
	if last := r.Last(TypeTightened); last != nil && last.Cause == Backup {
		since = last.Entry
	}
	return since < b.restored
}

// Fold checks an entry. It returns the restoration after it, nil for TypeBaseline, and the function that changes
// the book.
func (b *Book) Fold(m incident.Meta, e *Event) (next *Record, apply func(), err error) {
	if e.Type == TypeBaseline {
		if len(e.Corrections) != 1 || e.Before == nil {
			return nil, nil, errors.New("a baseline entry in the audit log must name one correction and the error rate and latency before it")
		}
		return nil, func() { paged.Set(&b.before, e.Corrections[0], e.Before) }, nil
	}
	was := b.Get(e.ID)
	for _, id := range e.Corrections {
		if other := b.Of(id); was == nil && other != nil && other.Live() {
			return nil, nil, fmt.Errorf("correction %s is already being lifted by restoration %s", id, other.ID)
		}
	}
	if next, err = was.After(m, e); err != nil {
		return nil, nil, fmt.Errorf("cannot apply event %s to restoration %s: %w", e.Type, e.ID, err)
	}
	return next, func() {
		paged.Set(&b.byID, e.ID, next)
		if was == nil {
			paged.Append(&b.all, Listed{e.ID, next.Incident})
			b.live = append(b.live, e.ID)
			for _, id := range e.Corrections {
				paged.AppendTo(&b.byCorrection, id, e.ID)
			}
		}
		if !next.Live() {
			b.live = slices.DeleteFunc(b.live, func(id string) bool { return id == e.ID })
		}
	}, nil
}

// After returns the restoration after an entry, or why the entry is not possible. r is nil before the first one.
func (r *Record) After(m incident.Meta, e *Event) (*Record, error) {
	var n Record
	switch {
	case (r == nil) != (e.Type == TypeRequested):
		return nil, errors.New("a restoration's history must begin with exactly one request to start it")
	case r == nil:
		n = Record{ID: e.ID, Corrections: e.Corrections, Incident: e.Incident, Seed: e.Seed, Before: e.Before, Judges: e.Judges, State: Waiting}
	case !r.Live():
		return nil, errors.New("the restoration has already ended")
	default:
		n = *r
	}
	if err := n.take(m, e); err != nil {
		return nil, err
	}
	if e.Type != TypeSoaked && e.Type != TypeWatched {
		n.History = append(slices.Clip(n.History), Change{At: m.At, By: m.Actor, Entry: m.Seq, Event: e})
	}
	n.Alerted = e.Alarms() || n.Alerted && !e.Settles
	return &n, nil
}

var errState = errors.New("the restoration's current state does not allow this change")

// take changes a copy of a record.
func (r *Record) take(m incident.Meta, e *Event) error {
	switch e.Type {
	case TypeRequested:
		return r.setStages(e)
	case TypeAgreed:
		if r.Open && e.Digest != r.Digest {
			r.open(m, r.Proven, false)
		}
		r.Agreed = true
		r.Count.acceptLoss(m)
		r.goOn(e)
		r.Version++
		return r.setStages(e)
	case TypeOpened:
		if !r.Agreed || e.Step != r.Proven+1 || e.Step > len(r.Stages.Steps) || r.State == Paused && !r.Open {
			return errState
		}
		r.open(m, r.Proven, true)
		r.Count.takeCounts(e)
		r.Count.Earlier = e.Since
		if r.Count.Versions = e.Versions; r.State == Waiting {
			r.goOn(e)
		}
	case TypePassed:
		if !r.Open || e.Step != r.Step() {
			return errState
		}
		r.Proven, r.Open = r.Proven+1, false
		r.goOn(e)
	case TypePaused:
		if !r.Agreed {
			return errState
		}
		if e.Cause == CountsMissing {
			if !r.Open || e.Mark == nil {
				return errState
			}
			r.Count.takeCounts(e)
			r.Count.Missing, r.Count.Mark = e.Reason, *e.Mark
		}
		if r.stop(Paused, e); e.Cause == ByOperator || e.Cause == CountsMissing {
			r.Version++
		}
	case TypeResumed:
		if r.State != Paused {
			return errState
		}
		r.Count.Soaked, r.Count.Resumed = max(r.Count.Soaked, time.Duration(e.Soaked)), max(r.Count.Resumed, time.Duration(e.Soaked))
		r.Count.acceptLoss(m)
		r.goOn(e)
	case TypeClosed:
		if !r.Open {
			return errState
		}
		if r.open(m, r.Proven, false); !r.Held() || e.Cause == CountsMissing {
			r.stop(Paused, e)
		}
	case TypeBreached, TypeTightened:
		if e.To < 0 || e.To > r.Proven {
			return errState
		}
		r.open(m, e.To, false)
		if r.Agreed = false; e.Type == TypeBreached {
			r.Breaches++
		}
		r.stop(Tightened, e)
	case TypeAborted:
		r.open(m, 0, false)
		r.stop(Aborted, e)
	case TypeDone:
		if e.Cause != Overtaken {
			if !r.Open || r.Step() != len(r.Stages.Steps) {
				return errState
			}
			r.Proven++
		}
		r.Open = false
		r.stop(Done, e)
	case TypeWatched:
		r.Judges = e.Judges
	case TypeSoaked:
		r.Count.takeCounts(e)
		r.Count.Soaked = time.Duration(e.Soaked)
	}
	return nil
}

// Held reports whether the restoration is paused until an operator resumes it.
func (r *Record) Held() bool {
	return r.State == Paused && (r.Cause == ByOperator || r.Cause == Failing || r.Cause == CountsMissing)
}

// acceptLoss begins a new soak time if an operator continues although counts may be missing. The known counts stay.
func (c *Count) acceptLoss(m incident.Meta) {
	if c.Missing != "" {
		c.Missing, c.Soaked, c.Resumed, c.Repeated = "", 0, 0, m.Seq
	}
}

func (r *Record) setStages(e *Event) error {
	if e.Stages == nil || len(e.Stages.Steps) <= r.Proven {
		return errors.New("the restoration must have at least one stage that has not passed yet")
	}
	for _, x := range e.Stages.Steps {
		if x.Share == nil || x.Samples == nil {
			return errors.New("a stored restoration stage is missing its share of callers or its required number of requests")
		}
	}
	r.Stages, r.Digest, r.Source = *e.Stages, e.Digest, cmp.Or(e.Source, r.Source)
	return nil
}

func (r *Record) stop(state string, e *Event) { r.State, r.Cause, r.Why = state, e.Cause, e.Reason }

func (r *Record) goOn(e *Event) {
	if r.State, r.Cause, r.Why = Running, "", e.Reason; r.Step() == 0 {
		r.State = Waiting
	}
}

// open sets which stages are open, and starts a new count for the widest: gateways count by the name of its clause.
func (r *Record) open(m incident.Meta, proven int, next bool) {
	r.Proven, r.Open, r.Count = proven, next, Count{Since: m.At, Entry: m.Seq}
	r.Version++
	step := r.Step()
	if r.names = slices.Clip(r.names[:max(0, step-1)]); step > 0 {
		r.Count.Name = fmt.Sprintf("%s.%d.%d.%d", r.ID, step, m.Seq, m.At.Unix()) // the time keeps it apart from names that a restored ledger has lost
		r.names = append(r.names, r.Count.Name)
	}
}

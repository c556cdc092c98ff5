package triage

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
)

// State is what the ledger says about messages, mutes and the precision of sources. The zero value
// is empty. It can be read concurrently, but not while it is changed.
type State struct {
	Mutes []*Mute // oldest first

	cases paged.Map[string, watch]
	open  map[string]*watch // those that are being worked on
	live  []*Mute           // whose end is not in the ledger
	first map[name]time.Time
	muted paged.Map[uint64, bool]     // entries about signals whose alerts a mute hides
	ends  paged.Map[uint64, []string] // keys of the pages that an entry ends
	seen  paged.Map[uint64, []string] // unseen cases whose alerts an entry ends

	// These pointers keep in memory what the clock reads.
	active map[string]*incident.Case // the cases of open
	logged map[string]*watch         // those with signals in the signal log

	wakings, held []nightPage
	records       map[Kind]*record
	poor          map[Kind]*record // those that need a task or have one
}

// Kind is a type of signal from one source.
type Kind struct {
	Source string `json:"source"`
	Type   string `json:"type"`
}

// Trigger returns the name of the trigger that is the source; "" if it is none.
func (k Kind) Trigger() string {
	if name, ok := strings.CutPrefix(k.Source, incident.TriggerSource); ok {
		return name
	}
	return ""
}

// name is a type, a source or a model.
type name struct{ field, value string }

// watch is what is known about a real case, and what people were told about it.
type watch struct {
	id      string
	level   incident.Severity // the assessed severity, or worst if that rose since
	worst   incident.Severity // the highest Level of its signals
	kinds   []Kind
	subject incident.Subject // models, orgs and threats
	first   time.Time        // when its first signal was observed
	signals int64            // observations in the ledger
	changed time.Time        // when its last signal in the ledger came

	news     string    // WhyOpened or WhyWorse, until a page is sent or an operator acts
	tenfold  int64     // the count that is told next
	reach    int       // how many models and orgs were told
	widened  int       // how often that was told,
	widerAt  time.Time // and when last
	logged   int64     // observations in the signal log, by the ledger
	loggedAt time.Time
	reminded bool
	breach   *Deadline
	messages int
	again    recurrence

	unseen     bool     // see opensUnseen
	pages      []string // keys of the pages that are not over
	paged      int      // pages so far
	lastPage   Page
	pagedAt    time.Time
	pagedLevel incident.Severity

	verdict incident.Verdict
	rates   []Kind // for which the verdict counts: kinds, and the detector whose signals reached a trigger
	rated   int    // how many of them have counted it
}

func (s *State) init() {
	if s.open == nil {
		s.logged, s.open, s.first = map[string]*watch{}, map[string]*watch{}, map[name]time.Time{}
		s.active, s.records, s.poor = map[string]*incident.Case{}, map[Kind]*record{}, map[Kind]*record{}
	}
}

// Saw follows an event about a signal or a case, which the book has applied.
func (s *State) Saw(b *incident.Book, m incident.Meta, e incident.Event) {
	if x, ok := e.(*incident.Opened); ok && opensUnseen(m, x) {
		for _, id := range x.Cases {
			if w := paged.Get(&s.cases, id); w != nil {
				w.unseen = true
			}
		}
	}
	n := e.Names()
	signal := b.Signal(n.Signal)
	if signal != nil {
		n.Case = signal.Case
	}
	k := b.Case(n.Case)
	if k == nil || k.Exercise {
		return
	}
	s.init()
	w := paged.Get(&s.cases, k.ID)
	opened := w == nil
	if opened {
		w = &watch{id: k.ID}
		paged.Set(&s.cases, k.ID, w)
	}
	w.unseen = w.unseen && !looksAt(e) // which ends its alert
	switch e := e.(type) {
	case *incident.SignalReceived:
		w.resumes(b, k, signal, false, m)
		s.heard(k, w, signal, signal.Weight, opened, m)
		if detector, ok := reachedBy(e, m); ok {
			w.countFor(detector)
		}
	case *incident.SignalRepeated:
		w.resumes(b, k, signal, true, m)
		s.heard(k, w, signal, 0, false, m)
	case *incident.SignalEnded:
	case *incident.CaseOpened:
		w.moved(b, e.Signals)
		w.level = Level(k.Severity)
	case *incident.CaseGrouped:
		w.moved(b, e.Signals)
	case *incident.CaseAssessed:
		w.level = cmp.Or(e.Severity, w.level)
		s.answer(w, m)
	default:
		s.answer(w, m)
	}
	s.settle(b, k, w)
}

// Concerned follows an entry on the timeline of an incident. An operator's entry answers the pages
// about its cases, and so does its end.
func (s *State) Concerned(b *incident.Book, m incident.Meta, incidentID string) {
	root := b.Root(incidentID)
	if root == nil {
		return
	}
	for _, in := range b.Family(root.ID) {
		for _, id := range in.Cases {
			if w := paged.Get(&s.cases, id); w != nil {
				if m.ByOperator() || root.Status == incident.StatusClosed {
					if w.unseen {
						paged.AppendTo(&s.seen, m.Seq, id)
					}
					w.unseen = false
					s.answer(w, m)
				}
				s.settle(b, b.Case(id), w)
			}
		}
	}
}

// heard follows a signal that is new, or with a weight of 0 its repetition.
func (s *State) heard(k *incident.Case, w *watch, x *incident.Signal, weight int64, opened bool, m incident.Meta) {
	if x.Marking == nil {
		s.note(x.ObservedAt, "type", x.Type)
		s.note(x.ObservedAt, "source", x.Source)
		s.note(x.ObservedAt, "model", x.Subject.Models...)
	}
	rose := w.add(x, weight)
	w.changed = m.At
	switch {
	case opened:
		w.news, w.tenfold, w.reach = WhyOpened, 10*weight, reachOf(w.subject)
	case rose && w.news == "":
		w.news = WhyWorse
	}
	if opened || rose {
		w.messages++
	}
	for _, mute := range s.live {
		if !mute.Active(m.At) || !mute.covers(k, w, w.subject) {
			continue
		}
		if rose && !opened || opened && w.level.Worse(mute.Level) {
			mute.risen = k.ID
		} else if s.hides(mute, w, w.subject, m.At) {
			if mute.count(k.ID, weight, m.At); opened && !s.Muted(m.Seq) {
				paged.Set(&s.muted, m.Seq, new(true))
				w.news = ""
				mute.hide(k.ID)
			}
		}
	}
}

func (s *State) note(at time.Time, field string, values ...string) {
	for _, v := range values {
		s.first[name{field, v}] = timex.EarlierNonZero(s.first[name{field, v}], at)
	}
}

// add takes a signal in, and reports whether it raises the level of the case.
func (w *watch) add(x *incident.Signal, weight int64) (rose bool) {
	if kind := (Kind{x.Source, x.Type}); !slices.Contains(w.kinds, kind) {
		w.kinds = append(w.kinds, kind)
		w.countFor(kind)
	}
	w.subject.Add(incident.Subject{Models: x.Subject.Models, Orgs: x.Subject.Orgs, Threats: x.Subject.Threats})
	w.first = timex.EarlierNonZero(w.first, x.ObservedAt)
	w.signals += weight
	if level := Level(x.Severity); level.Worse(w.worst) {
		w.worst = level
		if rose = level.Worse(w.level); rose {
			w.level = level
		}
	}
	return rose
}

// moved takes in signals that an operator has moved to the case, and so knows about.
func (w *watch) moved(b *incident.Book, signals []string) {
	for _, id := range signals {
		w.add(b.Signal(id), b.Signal(id).Weight)
	}
	w.tenfold, w.reach = max(w.tenfold, 10*max(w.signals, 1)), max(w.reach, reachOf(w.subject))
}

func reachOf(x incident.Subject) int { return len(x.Models) + len(x.Orgs) }

// answer ends the pages about a case.
func (s *State) answer(w *watch, m incident.Meta) {
	for _, key := range w.pages {
		paged.AppendTo(&s.ends, m.Seq, key)
	}
	w.pages, w.news = nil, ""
	w.again.since, w.again.actedAt = time.Time{}, m.At
}

// settle notes whether a case is being worked on, and how it was judged.
func (s *State) settle(b *incident.Book, k *incident.Case, w *watch) {
	if b.Active(k) {
		s.open[k.ID], s.active[k.ID] = w, k
	} else {
		delete(s.open, k.ID)
		delete(s.active, k.ID)
	}
	verdict := b.Verdict(k)
	if in := b.Root(k.Incident); restricted(k.Marking) || in != nil && restricted(in.Marking) {
		verdict = incident.NotJudged // every reader of signals sees the precision
	}
	s.rate(w, verdict)
}

func restricted(m *incident.Marking) bool { return m != nil && m.Need != nil }

// Muted reports whether a mute hides the alert about the signal of an entry.
func (s *State) Muted(entry uint64) bool { return paged.Value(&s.muted, entry) }

// Kinds returns the types and sources of a real case's signals. The caller must not change them.
func (s *State) Kinds(caseID string) []Kind {
	if w := paged.Get(&s.cases, caseID); w != nil {
		return w.kinds
	}
	return nil
}

// Restore raises counts to what the ledger knows, for when the signal log was lost.
func (s *State) Restore(c *Counts) {
	for id, w := range s.logged {
		c.AtLeast(id, w.logged, w.loggedAt)
	}
}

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

// State holds what the ledger says about alerts, mutes and the precision of sources. The zero value is empty. It is
// safe for concurrent reads, but not while it is being changed.
type State struct {
	Mutes []*Mute // Mutes has the oldest mute first.

	cases        paged.Map[string, caseState]
	open         map[string]*caseState // open holds the cases that are still active.
	unendedMutes []*Mute               // The ledger has not recorded the end of these mutes.
	firstSeen    map[fieldValue]time.Time
	mutedEntries paged.Map[uint64, bool]     // A mute suppressed the alerts of these entries.
	lateVerdicts paged.Map[uint64, bool]     // These entries judged a case that had closed itself, whose alert was already over.
	renewals     paged.Map[uint64, bool]     // The signals of these entries made an assessed case new again.
	endedPages   paged.Map[uint64, []string] // endedPages holds the keys of the pages that each entry ended.
	endedAlerts  paged.Map[uint64, []string] // endedAlerts holds the unattended cases whose alerts each entry ended.

	// These pointers keep the values that the periodic checks read from being paged out.
	openCases map[string]*incident.Case // openCases has the same keys as open.
	logged    map[string]*caseState     // These cases have signals in the signal log.

	wakings, postponed []nightPage
	precision          map[Kind]*precisionRecord
	imprecise          map[Kind]*precisionRecord // These kinds need a review task or have one.
}

// Kind is a type of signal from one source.
type Kind struct {
	Source string `json:"source"`
	Type   string `json:"type"`
}

// Trigger returns the name of the trigger that is the source, or "" if the source is not a trigger.
func (k Kind) Trigger() string {
	if name, ok := strings.CutPrefix(k.Source, incident.TriggerSource); ok {
		return name
	}
	return ""
}

// fieldValue is a signal's type, source or model, together with the name of that field.
type fieldValue struct{ field, value string }

// caseState holds what is known about a case, and which alerts were sent about it. Exercises have none.
type caseState struct {
	id            string
	level         incident.Severity // level is the assessed severity, or maxLevel if that has risen since.
	maxLevel      incident.Severity // maxLevel is the most severe Level among the signals.
	kinds         []Kind
	subject       incident.Subject // subject has only models, organizations and threats.
	firstObserved time.Time
	signals       int64     // signals counts the observations in the ledger.
	lastReceived  time.Time // Only signals in the ledger set this.

	pendingReason string    // pendingReason is WhyOpened or WhyWorse until a page is sent or an operator acts.
	nextTenfold   int64     // The next alert about growth is due at this number of signals.
	breadth       int       // breadth counts the models and organizations that alerts have covered.
	widerAlerts   int       // widerAlerts counts the alerts with WhyWider.
	widerAt       time.Time // widerAt is the time of the last of those alerts.
	logged        int64     // logged is the ledger's last count of the observations in the signal log.
	loggedAt      time.Time
	reminded      bool
	breach        *Deadline
	messages      int
	recurrence    recurrence
	problem       Problem
	findings      []string // findings identifies what the agents of the case have done.

	closedItself bool
	isKeptOpen   bool     // An operator has reopened the case.
	unattended   bool     // See opensUnattended.
	openPages    []string // openPages holds the keys of the pages that have not ended.
	pageCount    int
	lastPage     Page
	pagedAt      time.Time
	pagedLevel   incident.Severity

	verdict    incident.Verdict
	ratedKinds []Kind // The verdict counts for the case's kinds, and for the result of findDetector.
	ratedCount int    // This many of ratedKinds have counted the verdict.
}

func (s *State) initMaps() {
	if s.open == nil {
		s.logged = map[string]*caseState{}
		s.open = map[string]*caseState{}
		s.firstSeen = map[fieldValue]time.Time{}
		s.openCases = map[string]*incident.Case{}
		s.precision = map[Kind]*precisionRecord{}
		s.imprecise = map[Kind]*precisionRecord{}
	}
}

// Saw updates the state after the book has applied an event about a signal or a case.
func (s *State) Saw(b *incident.Book, m incident.Meta, e incident.Event) {
	if x, ok := e.(*incident.Opened); ok {
		for _, id := range x.Cases {
			cs := paged.Get(&s.cases, id)
			if cs != nil && opensUnattended(m, x) {
				cs.unattended = true
			}
			if cs != nil && m.ByOperator() {
				cs.problem.acknowledge(m.Actor, m)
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
	s.initMaps()
	cs := paged.Get(&s.cases, k.ID)
	opened := cs == nil
	if opened {
		cs = &caseState{id: k.ID, problem: Problem{Case: k.ID}}
		paged.Set(&s.cases, k.ID, cs)
	}
	cs.unattended = cs.unattended && !isTriageEvent(e) // Triage ends the case's alert.
	if cs.closedItself && isTriageEvent(e) {
		paged.Set(&s.lateVerdicts, m.Seq, new(true))
	}
	cs.closedItself = k.HasClosedItself()
	levelBefore := cs.level
	switch e := e.(type) {
	case *incident.SignalReceived:
		cs.detectRecurrence(b, k, signal, false, m)
		s.recordSignal(k, cs, signal, signal.Weight, opened, m)
		s.followSeverity(b, k, cs, levelBefore, m)
		s.followFinding(k, cs, e, m)
		if detector, ok := findDetector(e, m); ok {
			cs.addRatedKind(detector)
		}
	case *incident.SignalRepeated:
		cs.detectRecurrence(b, k, signal, true, m)
		s.recordSignal(k, cs, signal, 0, false, m)
		s.followSeverity(b, k, cs, levelBefore, m)
	case *incident.SignalEnded:
	case *incident.CaseFinding: // Loading a page can save a finding, so it acknowledges nothing.
	case *incident.CaseOpened:
		cs.addMovedSignals(b, e.Signals)
		cs.level = Level(k.Severity)
	case *incident.CaseGrouped:
		cs.addMovedSignals(b, e.Signals)
	case *incident.CaseAssessed:
		cs.level = cmp.Or(e.Severity, cs.level)
		s.acknowledgePages(cs, m)
	case *incident.CaseReopened:
		s.acknowledgePages(cs, m)
		if k.Status == incident.CaseNew { // A relapse pages like a new outage.
			cs.pendingReason = WhyOpened
		} else {
			cs.isKeptOpen = true
		}
	default:
		s.acknowledgePages(cs, m)
	}
	cs.followEvent(b, k, m, e)
	s.refreshCase(b, k, cs)
}

// Concerned updates the state after an entry on the timeline of an incident. An operator's entry acknowledges the
// pages about the incident's cases, and so does closing the incident.
func (s *State) Concerned(b *incident.Book, m incident.Meta, incidentID string) {
	root := b.Root(incidentID)
	if root == nil {
		return
	}
	for _, in := range b.Family(root.ID) {
		for _, id := range in.Cases {
			if cs := paged.Get(&s.cases, id); cs != nil {
				if m.ByOperator() || root.Status == incident.StatusClosed {
					if cs.unattended {
						paged.AppendTo(&s.endedAlerts, m.Seq, id)
					}
					cs.unattended = false
					s.acknowledgePages(cs, m)
				}
				cs.problem.followIncident(root, m)
				s.refreshCase(b, b.Case(id), cs)
			}
		}
	}
}

// recordSignal adds a new signal to a case, and applies the active mutes. The weight is 0 for a repetition.
func (s *State) recordSignal(k *incident.Case, cs *caseState, signal *incident.Signal, weight int64, opened bool, m incident.Meta) {
	if signal.Marking == nil {
		s.RecordArrival(m.At, Kind{Source: signal.Source, Type: signal.Type}, signal.Subject.Models)
	}
	rose := cs.addSignal(signal, weight)
	cs.lastReceived = m.At
	switch {
	case opened:
		cs.pendingReason = WhyOpened
		cs.nextTenfold = 10 * weight
		cs.breadth = countModelsAndOrgs(cs.subject)
	case rose && cs.pendingReason == "":
		cs.pendingReason = WhyWorse
	}
	if opened || rose {
		cs.messages++
	}
	for _, mute := range s.unendedMutes {
		if !mute.Active(m.At) || !mute.coversCase(k, cs, cs.subject) {
			continue
		}
		if rose && !opened || opened && cs.level.Worse(mute.Level) {
			mute.escalatedCase = k.ID
		} else if s.maySuppress(mute, cs, cs.subject, m.At) {
			mute.countSignal(k.ID, weight, m.At)
			if opened && !s.Muted(m.Seq) {
				paged.Set(&s.mutedEntries, m.Seq, new(true))
				cs.pendingReason = ""
				mute.countSuppressed(k.ID)
			}
		}
	}
}

// RecordArrival records that Andon received a signal, which decides from when its type, source and models can be
// muted. The time must come from Andon's clock, because a sender can claim any time of observation.
func (s *State) RecordArrival(at time.Time, kind Kind, models []string) {
	s.initMaps()
	s.recordFirstSeen(at, "type", kind.Type)
	s.recordFirstSeen(at, "source", kind.Source)
	s.recordFirstSeen(at, "model", models...)
}

func (s *State) recordFirstSeen(at time.Time, field string, values ...string) {
	for _, v := range values {
		s.firstSeen[fieldValue{field, v}] = timex.EarlierNonZero(s.firstSeen[fieldValue{field, v}], at)
	}
}

// addSignal adds a signal to the case, and reports whether the signal raises the case's level.
func (cs *caseState) addSignal(signal *incident.Signal, weight int64) (rose bool) {
	harm := classifyHarm(signal.By, signal.Type, signal.Dedup)
	if len(cs.kinds) > 0 && harm != cs.problem.Harm {
		harm = HarmUnobservable
	}
	cs.problem.Harm = harm
	if kind := (Kind{signal.Source, signal.Type}); !slices.Contains(cs.kinds, kind) {
		cs.kinds = append(cs.kinds, kind)
		cs.addRatedKind(kind)
	}
	cs.subject.Add(incident.Subject{
		Models:  signal.Subject.Models,
		Orgs:    signal.Subject.Orgs,
		Threats: signal.Subject.Threats,
	})
	cs.firstObserved = timex.EarlierNonZero(cs.firstObserved, signal.ObservedAt)
	cs.signals += weight
	if level := Level(signal.Severity); level.Worse(cs.maxLevel) {
		cs.maxLevel = level
		rose = level.Worse(cs.level)
		if rose {
			cs.level = level
		}
	}
	return rose
}

// addMovedSignals adds signals that an operator has moved to the case. They cause no alert, because the operator
// already knows about them.
func (cs *caseState) addMovedSignals(b *incident.Book, signals []string) {
	for _, id := range signals {
		cs.addSignal(b.Signal(id), b.Signal(id).Weight)
	}
	cs.nextTenfold = max(cs.nextTenfold, 10*max(cs.signals, 1))
	cs.breadth = max(cs.breadth, countModelsAndOrgs(cs.subject))
}

func countModelsAndOrgs(x incident.Subject) int { return len(x.Models) + len(x.Orgs) }

// acknowledgePages ends the open pages about a case.
func (s *State) acknowledgePages(cs *caseState, m incident.Meta) {
	for _, key := range cs.openPages {
		paged.AppendTo(&s.endedPages, m.Seq, key)
	}
	cs.openPages = nil
	cs.pendingReason = ""
	cs.recurrence.since = time.Time{}
	cs.recurrence.actedAt = m.At
}

// refreshCase records whether a case is still active, and updates the precision with its verdict.
func (s *State) refreshCase(b *incident.Book, k *incident.Case, cs *caseState) {
	if b.Active(k) {
		s.open[k.ID] = cs
		s.openCases[k.ID] = k
	} else {
		delete(s.open, k.ID)
		delete(s.openCases, k.ID)
	}
	verdict := b.Verdict(k)
	if in := b.Root(k.Incident); isNeedToKnow(k.Marking) || in != nil && isNeedToKnow(in.Marking) {
		verdict = incident.NotJudged // Everyone who can read signals can see the precision.
	}
	s.updatePrecision(cs, verdict)
}

func isNeedToKnow(m *incident.Marking) bool { return m != nil && m.Need != nil }

// Muted reports whether a mute suppressed the alert about the signal in a ledger entry.
func (s *State) Muted(entry uint64) bool { return paged.Value(&s.mutedEntries, entry) }

// IsKeptOpen reports whether an operator has reopened a case, which then no longer closes itself.
func (s *State) IsKeptOpen(caseID string) bool {
	cs := paged.Get(&s.cases, caseID)
	return cs != nil && cs.isKeptOpen
}

// Kinds returns the types and sources of a case's signals, or nil for an exercise. The caller must not change them.
func (s *State) Kinds(caseID string) []Kind {
	if cs := paged.Get(&s.cases, caseID); cs != nil {
		return cs.kinds
	}
	return nil
}

// Restore raises the counts to the values in the ledger. It is needed after the signal log was lost.
func (s *State) Restore(c *Counts) {
	for id, cs := range s.logged {
		c.AtLeast(id, cs.logged, cs.loggedAt)
	}
}

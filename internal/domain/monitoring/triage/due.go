package triage

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/plan"
)

// Situation holds the other inputs that State needs to decide what is due.
type Situation struct {
	Book   *incident.Book
	Counts *Counts
	Plan   *plan.Plan    // Plan is nil if no plan is active.
	Duties func() []Duty // Duties returns who is on call in each roster. It is called only if a page is due.
	Now    time.Time

	// Restricted reports whether one of an incident's corrections restricted a subject at the time when it recurred.
	// If Restricted is nil, no subject counts as restricted.
	Restricted func(in *incident.Incident, who *incident.Subject, at time.Time) bool

	// ListSameProblem returns the other cases that are about the same problem as a case. It may be nil.
	ListSameProblem func(caseID string) []string
}

const (
	// A change that is older than staleAfter causes no alert. Such a change dates from before an upgrade, or from
	// before the plan had rosters.
	staleAfter = 24 * time.Hour

	// When a case spreads to another model or organization, the first few alerts are sent at once. Later ones are at
	// least widerAlertInterval apart.
	immediateWiderAlerts = 3
	widerAlertInterval   = 10 * time.Minute

	// One call of Due alerts about at most this many cases. Later calls handle the rest.
	maxAlertsPerRound = 100
)

// Due returns the events that must be written now, in one transaction and in this order.
func (s *State) Due(situation *Situation) (out []Event) {
	out = s.listEndedMutes(situation)
	if len(out) > 0 {
		return out // These come first, because the end of a mute can make other alerts due.
	}
	var due []*Told
	for _, cs := range s.open {
		if t := s.buildDueAlert(situation, cs); t != nil {
			due = append(due, t)
		}
	}
	slices.SortFunc(due, func(a, b *Told) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(incident.Number(a.Case), incident.Number(b.Case)))
	})
	r := &pagingRound{
		State:       s,
		Situation:   situation,
		woken:       map[string]int{},
		pagedLevels: map[[2]string]incident.Severity{},
	}
	alerted := map[string]bool{}
	for _, t := range due {
		if len(out) < maxAlertsPerRound && (t.Mute != "" || r.addPages(t) || t.needsOwnAlert()) {
			out = append(out, t)
			alerted[t.Case] = true
		}
	}
	for _, id := range situation.Counts.Cases() {
		tally := situation.Counts.Of(id)
		if tally.Signals == 0 {
			continue
		}
		cs := paged.Get(&s.cases, id)
		if cs == nil || alerted[id] || tally.Signals <= cs.logged {
			continue
		}
		// The burst has ended, so the ledger records its final count.
		if s.open[id] == nil || situation.Now.Sub(tally.Last) >= quietAfter {
			out = append(out, &Told{Case: id, Signals: cs.signals + tally.Signals, Logged: tally.Signals})
		}
	}
	return slices.Concat(out, r.listMorningSummaries(), s.listNewTasks(situation.Plan))
}

// buildDueAlert returns the alert that is due for a case, without its pages. It returns nil if none is due.
func (s *State) buildDueAlert(situation *Situation, cs *caseState) *Told {
	tally := situation.Counts.Of(cs.id)
	subject := cs.subject
	if !tally.Last.IsZero() {
		subject.Add(tally.Subject)
	}
	signals := cs.signals + tally.Signals
	breadth := countModelsAndOrgs(subject)
	changed := timex.Later(cs.lastReceived, tally.Last)
	k := situation.Book.Case(cs.id)
	var why []string
	if situation.Now.Sub(changed) < staleAfter {
		if cs.pendingReason != "" && situation.Plan != nil && len(situation.Plan.Rosters) > 0 {
			why = append(why, cs.pendingReason)
		}
		if cs.isRecurrenceDue(situation, k, &tally) {
			why = append(why, WhyAgain)
		}
		// An agent that makes more calls or switches its model is still one problem, with the same remedy.
		canGrow := !defaultcase.IsAgentGroup(k.Key.Group) || defaultcase.IsSharedGroup(k.Key.Group)
		if canGrow && signals >= cs.nextTenfold {
			why = append(why, WhyTenfold)
		}
		if canGrow && breadth > cs.breadth &&
			(len(why) > 0 || cs.widerAlerts < immediateWiderAlerts || situation.Now.Sub(cs.widerAt) >= widerAlertInterval) {
			why = append(why, WhyWider)
		}
	}
	var deadline *Deadline
	if k.LookedAt.IsZero() && cs.breach == nil {
		d, threat := cs.findDeadline(situation.Plan)
		switch {
		case threat == nil || situation.Now.Sub(timex.Later(d.Due, changed)) >= staleAfter:
		case situation.Now.After(d.Due):
			why = append(why, WhyOverdue)
			deadline = &d
		case !cs.reminded && !situation.Now.Before(d.computeHalfway()):
			why = append(why, WhyReminder)
			deadline = &d
		}
	}
	if len(why) == 0 {
		return nil
	}
	t := &Told{
		Case:     cs.id,
		Why:      why,
		Level:    cs.level,
		Signals:  signals,
		Logged:   tally.Signals,
		Reach:    breadth,
		Deadline: deadline,
	}
	if t.hasReason(WhyOpened) && cs.problem.Began == BeganFinding {
		t.Level = cs.problem.Severity
	}
	if m := s.findMute(k, cs, subject, situation.Now); m != nil && !t.Level.Worse(m.Level) {
		t.Mute = m.ID
	}
	return t
}

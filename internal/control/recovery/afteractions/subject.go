package afteractions

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/words"
)

// subject is what a review is about: an incident, a correction or a use of break-glass. The functions of
// this file read the state, so their caller holds mu or runs a command.
type subject struct {
	id         string
	incident   *incident.Incident
	correction *state.Record
	glass      *api.Review
}

// subjectOf returns the subject with an id; false if there is none. A correction of an incident and an
// incident that was merged stand for the incident that they are part of, unless their review was begun
// before that.
func subjectOf(s *state.State, id string) (subject, bool) {
	x := subject{id: id, incident: s.Book().Incident(id), correction: s.Correction(id)}
	if v := s.Authority.Reviews[id]; v != nil && len(s.AfterActions.Reasons(id)) > 0 {
		x.glass = v
	} else if v != nil && v.Subject != "" {
		return subjectOf(s, v.Subject)
	}
	if root := x.partOf(s); root != "" && !s.AfterActions.Has(id) {
		return subjectOf(s, root)
	}
	return x, x.incident != nil || x.correction != nil || x.glass != nil
}

// partOf returns the incident or the stop that the subject is part of; "" if it stands alone.
func (x subject) partOf(s *state.State) string {
	if x.incident != nil {
		return x.incident.MergedInto
	}
	if x.correction != nil {
		return cmp.Or(s.Book().IncidentOf(x.id), x.correction.With)
	}
	return ""
}

func (x subject) seenBy(s *state.State, r incident.Reader) bool {
	return !slices.ContainsFunc(x.listDecidingIncidents(s), func(in *incident.Incident) bool { return !s.Book().Sees(r, in) })
}

// isNeedToKnow reports whether the subject may be hidden from some readers.
func (x subject) isNeedToKnow(s *state.State) bool {
	return slices.ContainsFunc(x.listDecidingIncidents(s), (*incident.Incident).NeedToKnow)
}

// listDecidingIncidents returns the incidents whose markings decide who sees the subject.
func (x subject) listDecidingIncidents(s *state.State) []*incident.Incident {
	if x.incident != nil {
		return []*incident.Incident{x.incident}
	}
	records := []string{x.id} // Its postmortem may have begun before it was added to an incident.
	if x.glass != nil {
		records = s.Mentions.OfReview(x.glass)
	}
	return s.RestrictedIncidents(records...)
}

// seen returns a subject that an operator may see.
func seen(s *state.State, op *state.Operator, id string) (subject, error) {
	x, ok := subjectOf(s, id)
	if !ok || !x.seenBy(s, s.ReaderOf(op)) {
		p := api.NewProblem("not_found", "There is no postmortem with the ID "+words.QuoteInput(id)+".")
		p.Hint = "Use the ID of an incident, or of a correction that has no incident. To list postmortems: andon postmortems list"
		return x, p
	}
	return x, nil
}

// reasons returns the events that require the review, oldest first.
func (x subject) reasons(s *state.State) []api.AfterActionReason {
	switch {
	case x.incident != nil:
		return s.ListPostmortemReasons(x.incident)
	case x.partOf(s) != "":
		return nil
	}
	return s.AfterActions.Reasons(x.id)
}

// began returns when the subject was opened, applied or used.
func (x subject) began() time.Time {
	switch {
	case x.incident != nil:
		return x.incident.OpenedAt
	case x.correction != nil:
		return x.correction.Created()
	}
	return x.glass.At
}

// contained returns from when the review can be written; zero if its incident is not contained.
func (x subject) contained() time.Time {
	in := x.incident
	switch {
	case in == nil:
		return x.began()
	case in.Status == incident.StatusOpen, in.Status == incident.StatusInvestigating, in.Status == incident.StatusReopened:
		return time.Time{}
	}
	contained, _ := in.Time("contained_at")
	resolved, _ := in.Time("resolved_at")
	return cmp.Or(contained.Value, resolved.Value, in.ClosedAt, in.OpenedAt)
}

// owner returns the id of the operator who is reminded: the last commander, or else who acted; "" if
// that is no operator any more.
func (x subject) owner(s *state.State) (id string) {
	switch {
	case x.incident != nil:
		id = Commander(x.incident)
	case x.correction != nil:
		id = x.correction.CreatedBy
	default:
		id = x.glass.By
	}
	if !s.Active(id) {
		return ""
	}
	return id
}

// Commander returns the id of an incident's commander, or of its last one; "" if in is nil.
func Commander(in *incident.Incident) string {
	if in != nil {
		for _, r := range slices.Backward(in.Roles) {
			if r.Role == incident.Commander {
				return r.Operator
			}
		}
	}
	return ""
}

// maxReasons is how many reasons a review lists.
const maxReasons = 20

func (x subject) row(s *state.State, now time.Time) api.AfterActionRow {
	r, reasons := s.AfterActions.Get(x.id), x.reasons(s)
	v := api.AfterActionRow{ID: x.id, Owner: s.LabelOf(x.owner(s)), Reasons: slices.Clone(reasons[:min(len(reasons), maxReasons)])}
	switch {
	case x.incident != nil:
		v.Title, v.Exercise = x.incident.Title, x.incident.Kind == incident.Exercise
	case x.correction != nil:
		applied := preview.WithDependants(s, x.correction, now)
		applied.Returned, applied.Scope = nil, s.AppliedTo(x.correction)
		v.Title = s.Title(&applied)
	default:
		v.Title = "Break-glass to " + x.glass.Says
	}
	if v.State, v.Due = s.AfterActions.Standing(x.id, reasons, x.contained(), now); v.State == afteraction.Draft && v.Due.IsZero() {
		v.Reasons = nil // it is no longer required
	}
	v.Late = late(v.Due, now)
	if done := r.Completion; done != nil && (v.State == afteraction.Complete || v.State == afteraction.Waived) {
		v.CompletedAt, v.CompletedBy, v.Waived = done.At, s.LabelOf(done.By), done.Waive
	}
	if r.Disclosure != nil {
		v.DisclosureDue = r.Disclosure.Until
	}
	v.OpenActions = openActions(r)
	return v
}

func openActions(r *afteraction.Review) (n int) {
	for i := range r.Actions {
		if afteraction.IsOpen(&r.Actions[i]) {
			n++
		}
	}
	return n
}

func late(due, now time.Time) bool { return !due.IsZero() && !now.Before(due) }

// actions returns the actions and ideas of a review, with the names of their owners.
func actions(s *state.State, id string, now time.Time) []api.CorrectiveAction {
	all := slices.Clone(s.AfterActions.Get(id).Actions)
	for i := range all {
		all[i].Owner, all[i].Late = s.LabelOf(all[i].Owner), afteraction.IsOpen(&all[i]) && late(all[i].Due, now)
	}
	return all
}

// candidates returns, each once, the subjects that can have a review with a date, and those of the begun
// reviews. Subjects without an incident are left out if their last reason is after newest.
func candidates(s *state.State, begun iter.Seq[*afteraction.Review], newest, now time.Time) (all []subject) {
	listed := map[string]bool{}
	add := func(id string) {
		if x, ok := subjectOf(s, id); ok && !listed[x.id] {
			listed[x.id], all = true, append(all, x)
		}
	}
	for r := range begun {
		add(r.ID)
	}
	oldest := now.Add(-afteraction.Lapsed - 2*afteraction.WorkingDays*24*time.Hour)
	for _, r := range s.AfterActions.ReasonsSince(oldest) {
		if r.At.After(newest) {
			break
		}
		add(r.Subject)
	}
	for _, in := range s.Book().OpenSince(oldest) {
		if in.MergedInto == "" {
			add(in.ID)
		}
	}
	return all
}

// Overdue is a review, an action or a deferred decision on disclosure that is past its date.
type Overdue struct {
	Item     string // see entry.RemindedBody
	Due      time.Time
	Owner    string             // id of an operator, who may have left; "": there is none
	Incident *incident.Incident // nil: there is none
}

// AllOverdue lists what operators should have done by now.
func AllOverdue(s *state.State, now time.Time) (all []Overdue) {
	for _, x := range candidates(s, s.AfterActions.Unfinished(), now.Add(-afteraction.WorkingDays*24*time.Hour), now) {
		r := s.AfterActions.Get(x.id)
		if _, due := s.AfterActions.Standing(x.id, x.reasons(s), x.contained(), now); late(due, now) {
			all = append(all, Overdue{afteraction.ItemReview + " " + x.id, due, x.owner(s), x.incident})
		}
		if d := r.Disclosure; d != nil && late(d.Until, now) {
			all = append(all, Overdue{afteraction.ItemDisclosure + " " + x.id, d.Until, d.By, x.incident})
		}
		for i := range r.Actions {
			if a := &r.Actions[i]; afteraction.IsOpen(a) && late(a.Due, now) {
				all = append(all, Overdue{afteraction.ItemAction + " " + x.id + " " + a.ID, a.Due, a.Owner, x.incident})
			}
		}
	}
	return all
}

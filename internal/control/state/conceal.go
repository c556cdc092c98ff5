package state

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/internalmodel"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// Every operator sees that a correction is active, what it does, and on which models and organizations. If it belongs
// to a need-to-know incident, the rest is concealed from operators who may not see that incident. The ledger and the
// orders to gateways are not affected.

// HiddenText stands for a text or a value that the reader may not see.
const HiddenText = "[hidden]"

// hiddenReason also explains why the other values of a correction are hidden.
const hiddenReason = HiddenText + " The details of this correction are need-to-know."

// ReaderOf returns an operator as a reader of incidents, with their teams in the current plan.
func (s *State) ReaderOf(op *Operator) incident.Reader {
	r := incident.Reader{ID: op.ID, Roles: op.Roles}
	if s.Plan.Current == nil || op.Name == "" {
		return r
	}
	for _, t := range s.Plan.Current.Teams {
		if slices.Contains(t.Members, op.Name) {
			r.Teams = append(r.Teams, t.Name)
		}
	}
	return r
}

// RestrictedIncidents returns the need-to-know incidents that records belong to. The IDs can be those of incidents,
// corrections, restorations, runs, decisions and evals; others are ignored.
func (s *State) RestrictedIncidents(ids ...string) (out []*incident.Incident) {
	book := s.Book()
	for _, id := range ids {
		for _, of := range s.incidentsOfRecord(id) {
			for _, in := range []*incident.Incident{book.Incident(of), book.Root(of)} {
				if in.NeedToKnow() && !slices.Contains(out, in) {
					out = append(out, in)
				}
			}
		}
	}
	return out
}

func (s *State) incidentsOfRecord(id string) []string {
	if r := s.Correction(id); r != nil { // A stop for a dependent system repeats the texts of the main stop.
		return []string{cmp.Or(s.Book().IncidentOf(id), r.Incident), s.Book().IncidentOf(r.With)}
	}
	if r := s.Restorations.Get(id); r != nil {
		return append(s.IncidentsWith(r.Corrections...), r.Incident)
	}
	if r := paged.Get(&s.Playbook.Runs, id); r != nil {
		return []string{r.Incident}
	}
	if d := s.Decision.All.Get(id); d != nil {
		return []string{d.Incident}
	}
	if eval := s.Evaluations.Get(id); eval != nil {
		return []string{eval.Incident}
	}
	return []string{id}
}

// HiddenFrom reports whether one of the records belongs to an incident that an operator may not see. If op is nil,
// Andon itself reads, and nothing is hidden.
func (s *State) HiddenFrom(op *Operator, ids ...string) bool {
	return op != nil && slices.ContainsFunc(s.RestrictedIncidents(ids...), func(in *incident.Incident) bool {
		return !s.Book().Sees(s.ReaderOf(op), in)
	})
}

// MarkAlerts notes which alerts are about marked incidents. It removes the names of internal models from those about
// need-to-know incidents, because no list limits who reads an alert.
func (s *State) MarkAlerts(alerts []Alert) []Alert {
	for i := range alerts {
		a := &alerts[i]
		var records []string
		for _, id := range slices.Concat(strings.Fields(a.Key), a.Subjects, []string{a.Correction, a.About}) { // A key can be "task i-1 k-1".
			records = append(records, s.listSubjects(id)...)
		}
		a.Marked = slices.ContainsFunc(records, s.IsMarked)
		if s.RestrictedIncidents(records...) != nil {
			a.Text = internalmodel.Hide(s.Plan.Current, a.Text)
		}
	}
	return alerts
}

// IsMarked reports whether an ID is that of an incident with any marking, or of one of its records.
func (s *State) IsMarked(id string) bool {
	hasMarking := func(in *incident.Incident) bool { return in != nil && in.Marking != nil }
	return slices.ContainsFunc(append(s.incidentsOfRecord(id), s.Book().IncidentOf(id)), func(of string) bool {
		return hasMarking(s.Book().Root(of)) || s.Book().Incident(of).NeedToKnow()
	})
}

// listSubjects returns what an approval request, a review or a case is about. Any other ID stands for itself.
func (s *State) listSubjects(id string) []string {
	if p := s.Approval(id); p != nil {
		return p.SubjectIDs()
	}
	if v := s.Authority.Reviews[id]; v != nil {
		return append([]string{v.Subject}, s.Mentions.OfReview(v)...)
	}
	if k := s.Book().Case(id); k != nil {
		return []string{k.Incident}
	}
	return []string{id}
}

// ForAnyReader returns a correction as it may be quoted in a text about something else, whose readers are not known.
func (s *State) ForAnyReader(c *correction.Correction) *correction.Correction {
	if s.RestrictedIncidents(c.ID) == nil {
		return c
	}
	return new(Conceal(*c))
}

// Describe is Title of ForAnyReader.
func (s *State) Describe(c *correction.Correction) string { return s.Title(s.ForAnyReader(c)) }

// DescribeHidden describes an act for a reader from whom its subjects are hidden: "lift c-1 (block of user [hidden])".
func (s *State) DescribeHidden(act string, subjects ...string) string {
	var corrections []string
	for _, id := range subjects {
		if r := s.Correction(id); r != nil {
			corrections = append(corrections, id+" ("+new(Conceal(r.Correction)).Title()+")")
		}
	}
	return act + " " + cmp.Or(strings.Join(corrections, " and "), HiddenText)
}

// Conceal returns a correction without what belongs to its incident. The result is for display: it selects other
// callers than the original, and may be invalid.
func Conceal(c correction.Correction) correction.Correction {
	out := c.Without(correction.NoteField | correction.DerivedField)
	out.ID, out.AppliedAt, out.Needs, out.Acknowledged = c.ID, c.AppliedAt, c.Needs, c.Acknowledged
	out.Reason, out.PublicReason, out.LegalOrder = hiddenReason, c.PublicReason, c.LegalOrder // Callers are told the last two.
	out.Scope = ConcealScope(c.Scope)
	if c.Except != nil {
		out.Except = new(ConcealScope(*c.Except))
	}
	if c.Params.Filter != nil {
		filter := *c.Params.Filter // The number of its texts stays, because descriptions show it.
		filter.Patterns = slicesx.Map(filter.Patterns, ConcealText)
		filter.Regexps = slicesx.Map(slices.Concat(filter.Regexps, c.Params.Ready), ConcealText) // A set of rules counts as one.
		if filter.UsesFingerprint() {
			filter.Like, filter.Fingerprint = ConcealText(filter.Like), ""
		}
		out.Params.Filter = &filter
		out.Params.Ready = nil
	}
	if in := c.Params.Instruct; in != nil {
		out.Params.Instruct = &correction.Instruction{Add: ConcealText(in.Add), Unseen: in.Unseen}
		if in.Add == "" {
			out.Params.Instruct.Replace = []correction.Replacement{{Old: HiddenText, New: HiddenText}}
		}
	}
	out.Returned = slices.Clone(c.Returned)
	for i := range out.Returned {
		out.Returned[i].Scope = ConcealScope(out.Returned[i].Scope)
		out.Returned[i].Judges = nil
		if len(out.Returned[i].Names) > 0 {
			out.Returned[i].Names = []string{HiddenText}
		}
	}
	return out
}

// ConcealScope replaces the values that identify people, and the expression, which can contain any text.
func ConcealScope(scope correction.Scope) correction.Scope {
	for _, values := range []*[]string{&scope.Users, &scope.Sessions, &scope.IPs, &scope.Attributes} {
		if len(*values) > 0 {
			*values = []string{HiddenText}
		}
	}
	scope.When, scope.Or = ConcealText(scope.When), slicesx.Map(scope.Or, ConcealScope)
	return scope
}

// ConcealHistory returns the changes of a correction without their reasons.
func ConcealHistory(history []api.Change) []api.Change {
	return slicesx.Map(history, func(change api.Change) api.Change {
		change.Reason = ConcealText(change.Reason)
		return change
	})
}

// ConcealText returns HiddenText, unless there is no text to hide.
func ConcealText(text string) string {
	if text == "" {
		return ""
	}
	return HiddenText
}

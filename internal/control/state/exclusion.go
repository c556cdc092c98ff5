package state

import (
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// RequireSight returns a sign-off that accepts only operators from whom none of some records is hidden, because nobody
// may approve a change whose effect they cannot read.
func (s *State) RequireSight(act Signoff, ids ...string) Signoff {
	act.Visible = func(op *Operator) bool { return !s.HiddenFrom(op, ids...) }
	return act
}

// FindExclusion tells a reader which incident of some records keeps approvers out. It returns nil if there are enough
// approvers for the missing approvals, or if no marking is to blame. A reader who may not see that incident gets an
// exclusion without details.
func (s *State) FindExclusion(reader *Operator, approvers Approvers, missing int, ids ...string) *api.Exclusion {
	if reader == nil || len(approvers.Excluded) == 0 || len(approvers.Ready)+len(approvers.Unenrolled) >= missing {
		return nil
	}
	for _, in := range s.RestrictedIncidents(ids...) {
		excluded := slicesx.Filter(approvers.Excluded, func(op *Operator) bool { return !s.Book().Sees(s.ReaderOf(op), in) })
		if len(excluded) == 0 || !s.Book().Sees(s.ReaderOf(reader), in) {
			continue
		}
		names := slicesx.Map(excluded[:min(len(excluded), MaxNamed)], func(op *Operator) string { return op.Name })
		return &api.Exclusion{Incident: in.ID, Operators: names, Action: s.suggestMarking(in, names)}
	}
	return &api.Exclusion{}
}

// suggestMarking returns the command that adds operators to a need-to-know list. It repeats the list, because a new
// marking replaces the old one.
func (s *State) suggestMarking(in *incident.Incident, added []string) *words.Action {
	need := in.Marking.Need
	listed := slicesx.Map(need.Operators, func(id string) string { return AccountName(s, id) })
	action := words.MarkIncident.On(in.ID).Operand("marking", string(in.Marking.Label()))
	action = action.ListFlag("operator", slices.Concat(listed, added)...).ListFlag("team", need.Teams...).ListFlag("role", need.Roles...)
	return action.Flag("reason", "the approvers need to know")
}

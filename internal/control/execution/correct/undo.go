package correct

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// A correction undoes another one if it lets callers reach a version that the other keeps from them. Applying,
// widening, extending or reapplying such a correction needs the approvals and criteria of a lift of the other.

// ListUndone returns the IDs of the active and scheduled corrections that some corrections undo.
func ListUndone(models effect.Catalog, s *state.State, now time.Time, corrections ...correction.Correction) (ids []string) {
	for i := range corrections {
		next := &corrections[i]
		if next.Params.Pin == "" { // A stop must not wait for a pass over all corrections.
			continue
		}
		for _, r := range s.Unended {
			if models.Undoes(next, &r.Correction) && !r.Status(now).Ended() {
				ids = slicesx.AppendUnique(ids, r.ID)
			}
		}
	}
	return ids
}

// ListUndoneByRevert is ListUndone for the corrections that a revert reapplies or changes.
func ListUndoneByRevert(models effect.Catalog, s *state.State, revert *entry.RestoredBody, now time.Time) []string {
	return ListUndone(models, s, now, slices.Concat(revert.Reinstate, revert.Change)...)
}

// ListLiftQuestions returns the questions to the approval rules for lifting some corrections.
func ListLiftQuestions(s *state.State, ids ...string) []authority.Question {
	return slicesx.Map(ids, func(id string) authority.Question {
		r := s.Correction(id)
		return core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare())
	})
}

// undoError refuses a pin because of the corrections that it would undo.
type undoError struct {
	problem *api.Problem
	pin     correction.Correction
	undone  []string // All corrections that it would undo. It is nil if an approval would not help.
}

// Error returns the text of the problem.
func (e *undoError) Error() string { return e.problem.Error() }

// Unwrap returns the problem, which is what the API reports.
func (e *undoError) Unwrap() error { return e.problem }

// IsUndoRefused reports whether an error refuses a pin only because of the corrections that it would undo.
func IsUndoRefused(err error) bool {
	_, isRefused := errors.AsType[*undoError](err)
	return isRefused
}

// findApprovable returns the refusal in an error if approvals can overcome it, and otherwise nil.
func findApprovable(err error) *undoError {
	refusal, _ := errors.AsType[*undoError](err)
	if refusal == nil || refusal.undone == nil {
		return nil
	}
	return refusal
}

// checkUndoing returns an error unless the operator could lift each correction that next undoes. approved has the
// corrections for which the command's own approval request provides the approvals.
func (c *Service) checkUndoing(s *state.State, op *state.Operator, next *correction.Correction, approved []string) error {
	undone := ListUndone(c.registry.Catalog(), s, c.EarliestNow(), *next)
	explain := func(id string) string {
		return "The pin to version " + next.Params.Pin + " counts as a lift of correction " + id + ", " + describeUndoneEffect(s.Correction(id)) + ". "
	}
	for _, id := range undone {
		if err := c.checkLiftable(s, op, id); err != nil {
			problem := *api.AsProblem(err)
			problem.Detail = explain(id) + problem.Detail
			return &undoError{problem: &problem}
		}
	}
	for _, id := range undone {
		if slices.Contains(approved, id) || c.mayLiftAlone(s, op, s.Correction(id)) {
			continue
		}
		if len(approved) > 0 {
			return api.NewProblem("changed_since", explain(id)+"The approval request does not cover "+id+". Request the change again.")
		}
		problem := api.NewProblem("approval_needed", explain(id)+"You cannot lift it without another operator.")
		problem.Hint = `To request approval, apply the pin with "andon pin". A stop needs no approval.`
		return &undoError{problem: problem, pin: *next, undone: undone}
	}
	return nil
}

// describeUndoneEffect returns a clause that says what a pin would take away from a correction.
func describeUndoneEffect(r *state.Record) string {
	if len(r.Covers) > 0 {
		return "which refuses the requests that the pin would send to that version"
	}
	return "which keeps that version from some of the same callers"
}

// checkLiftable returns an error if anything other than the approval rules keeps an operator from lifting a correction.
func (c *Service) checkLiftable(s *state.State, op *state.Operator, id string) error {
	if len(s.Correction(id).Covers) > 0 { // The criteria are about the stopped model, and that stays stopped.
		return op.MayCall(ops.LiftCorrection.Spec)
	}
	now := c.EarliestNow()
	return cmp.Or(op.MayCall(ops.LiftCorrection.Spec), core.RequireCriteria(s, id, now), core.RequireMetCriteria(s, id, now, ""))
}

// mayLiftAlone reports whether the approval rules let an operator lift a correction without anyone else.
func (c *Service) mayLiftAlone(s *state.State, op *state.Operator, r *state.Record) bool {
	answer := core.Ask(s, ListLiftQuestions(s, r.ID)...)
	return answer.Approvals == 0 && core.MayBy(s, &answer, op) || c.MayUndoAlone(s, op, r)
}

// listReplacedPins returns the active pins with the same scope as a new one, which end with it. A pin to the same
// version that the operator could not lift stays beside the new one.
func (c *Service) listReplacedPins(s *state.State, op *state.Operator, next *correction.Correction, approved []string, now time.Time) (ids []string) {
	if next.Params.Pin == "" || next.Mode == correction.Shadow || next.StartsAt.After(now) {
		return nil
	}
	if !next.ExpiresAt.IsZero() { // It outranks the earlier pins until it expires, and then they apply again.
		return nil
	}
	for _, r := range s.Unended {
		if r.Params.Pin == "" || !r.Status(c.EarliestNow()).EnforcedOrSuspended() || !fleet.SamePlace(&r.Correction, next) {
			continue
		}
		if slices.Contains(approved, r.ID) || c.checkLiftable(s, op, r.ID) == nil && c.mayLiftAlone(s, op, r) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// describeUndone returns the end of an approval request's title, which names the corrections that a change undoes.
func describeUndone(s *state.State, ids []string) string {
	names := slicesx.Map(ids, func(id string) string {
		return id + " (" + titled(s, &s.Correction(id).Correction) + ")" + UnmetWords(s, id)
	})
	return ", which overrides " + words.Few(names, 3)
}

// describeUndoing tells approvers what a new correction does to those that it undoes. unmet lists what speaks against a lift.
func (c *Service) describeUndoing(s *state.State, made *entry.CreatedBody, unmet func(id string) []string) (changes []api.ActChange) {
	for _, id := range ListUndone(c.registry.Catalog(), s, c.EarliestNow(), made.Correction) {
		change := api.ActChange{What: api.ChangeChanges, Subject: id, Now: s.Title(&s.Correction(id).Correction), Unmet: unmet(id)}
		change.Then = "callers who also match the new pin no longer get this version"
		if covered := s.Correction(id).ListCoveredModels(); len(covered) > 0 {
			change.Then = "callers who match the new pin can use " + words.Few(covered, 3) + " again, at the pinned version"
			change.Unmet = nil
		}
		if slices.Contains(made.Replaces, id) {
			change.What = api.ChangeEnds
			change.Then = "replaced by the new pin, and does not return when that ends"
		}
		changes = append(changes, change)
	}
	return changes
}

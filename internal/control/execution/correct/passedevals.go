package correct

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/ops"
)

// describePassedEvals tells an approver what the passed evals have shown about the corrections that a command lifts or
// restores. It leaves out the evals that the approver may not see.
func describePassedEvals(s *state.State, op *state.Operator, gate EvalGate, drafts []core.Draft) (changes []api.ActChange) {
	if op.MayCall(ops.GetEvaluation.Spec) != nil {
		return nil
	}
	lifted := listLifted(s, drafts)
	incidents := s.IncidentsWith(lifted...)
	for _, eval := range s.Evaluations.All() {
		if eval.ReplacedBy != "" || !slices.Contains(incidents, s.Book().Root(eval.Incident).ID) || !SeesEval(s, op, eval) {
			continue
		}
		if holds, why := gate(s, eval, lifted); holds == evaluation.Yes {
			changes = append(changes, api.ActChange{What: api.ChangeChanges, Subject: "eval " + eval.ID, Then: "has passed: " + why})
		}
	}
	return changes
}

// listLifted returns the corrections that a command lifts at once or in stages.
func listLifted(s *state.State, drafts []core.Draft) (ids []string) {
	for _, d := range drafts {
		switch b := d.Body.(type) {
		case entry.ChangedBody:
			if d.Kind == entry.TypeLifted {
				ids = append(ids, b.ID)
			}
		case *recovery.Event:
			if r := s.Restorations.Get(b.ID); r != nil && b.Type == recovery.TypeAgreed {
				ids = append(ids, r.Corrections...)
			}
		}
	}
	return ids
}

package correct

import (
	"fmt"
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

// DescribeExitConditions returns a clause for each unmet exit condition of the playbook runs whose steps applied some
// corrections. It leaves out those that have become criteria, which FindUnmet returns. The others hold nothing back.
func DescribeExitConditions(s *state.State, op *state.Operator, corrections ...string) (clauses []string) {
	for _, id := range corrections {
		r := s.Correction(id)
		for _, run := range s.FindRuns(nil, r) {
			if run.Gap != nil || hasCriteriaOfRun(r, run.ID) || hasCriteriaOfRun(s.Correction(r.With), run.ID) {
				continue
			}
			isVisible := op.MayCall(ops.GetRun.Spec) == nil && !s.HiddenFrom(op, id, run.Incident)
			for i, condition := range run.Exit {
				if !condition.MetAt.IsZero() {
					continue
				}
				clause := fmt.Sprintf("exit criterion %d of playbook run %s is not met", i+1, run.ID)
				if isVisible {
					clause += ": " + condition.Text
				}
				clauses = slicesx.AppendUnique(clauses, clause)
			}
		}
	}
	return clauses
}

// hasCriteriaOfRun reports whether a run's exit conditions are criteria of a correction. r may be nil.
func hasCriteriaOfRun(r *state.Record, run string) bool {
	return r != nil && slices.ContainsFunc(r.Criteria, func(c api.RestorationCriterion) bool { return c.Run == run })
}

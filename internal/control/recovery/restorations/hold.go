package restorations

import (
	"slices"

	"andon/api"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// findUnmet returns the unmet evals and criteria of a restoration, including those that are overridden. The caller
// holds the core's lock.
func (c *Service) findUnmet(s *state.State, r *recovery.Record) []recovery.Unmet {
	ids := slicesx.Map(inForce(s, r, c.EarliestNow()), func(k *state.Record) string { return k.ID })
	return correct.FindUnmet(s, c.correct.EvalGate, ids, r.Incident)
}

// findHolds returns the evals and criteria that hold a restoration. The caller holds the core's lock.
func (c *Service) findHolds(s *state.State, r *recovery.Record) []recovery.Unmet {
	return slices.DeleteFunc(c.findUnmet(s, r), r.Overrides)
}

// viewUnmet describes the unmet evals and criteria of a restoration. The caller holds the core's lock.
func (c *Service) viewUnmet(s *state.State, op *state.Operator, r *recovery.Record) (all []api.Unmet) {
	for _, u := range c.findUnmet(s, r) {
		v := correct.ViewUnmet(s, op, u)
		v.Overridden = r.Overrides(u)
		all = append(all, v)
	}
	return all
}

// refuseWhileHeld returns an error if an eval or a criterion holds a restoration. The caller holds the core's lock.
func (c *Service) refuseWhileHeld(s *state.State, r *recovery.Record) error {
	holds := c.findHolds(s, r)
	if len(holds) == 0 {
		return nil
	}
	return refused("Restoration "+r.ID+" is blocked, because "+recovery.ListUnmet(holds)+".",
		"The restoration continues once its evals pass and its criteria are met. To continue anyway: "+overrideCommand(r))
}

// suggestUnblocking returns the next command for a blocked restoration. An eval should be made to pass, not overridden.
func suggestUnblocking(s *state.State, r *recovery.Record, holds []recovery.Unmet) string {
	if i := slices.IndexFunc(holds, recovery.Unmet.IsEval); i >= 0 {
		stop := s.FindStopBlockingEval(s.Evaluations.Get(holds[i].ID))
		if stop != nil && !holds[i].Failing { // After a failure, the eval itself says which version to test.
			pending := incident.PendingEval{ID: holds[i].ID, BlockedBy: stop.ID}
			return pending.Suggest().Action.Command()
		}
		return words.ShowEval.On(holds[i].ID).Command()
	}
	return overrideCommand(r)
}

func overrideCommand(r *recovery.Record) string {
	return words.Command("restorations", "override", r.ID, "--reason", "TEXT")
}

// warnOfExitConditions names the unmet conditions of playbooks that are not binding.
func warnOfExitConditions(s *state.State, op *state.Operator, r *recovery.Record) (warnings []string) {
	for _, clause := range correct.DescribeExitConditions(s, op, r.Corrections...) {
		warnings = append(warnings, "The restoration does not wait for the playbook, although "+clause+".")
	}
	return warnings
}

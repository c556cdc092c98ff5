package casework

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// suggestRollback returns the step of a case about a rise in declined or failed requests after a change. It returns nil
// for other cases.
func (c *Service) suggestRollback(s *state.State, op *state.Operator, k *incident.Case) *api.Step {
	signal := findNewestSignal(s, op, k, func(x *incident.Signal) bool { return defaultcase.FindRegressedChange(x) != "" })
	if signal == nil {
		return nil
	}
	t := s.Changes.Find(defaultcase.FindRegressedChange(signal))
	switch {
	case t == nil:
		return nil
	case c.isRolledBack(s, op, t.ID) || s.Changes.IsUndoneForAll(t):
		const says = "the change has been undone, so close the case if nothing is left to do"
		return addressStep(s, op, api.Step{Says: says, Action: words.CloseCase.On(k.ID).Operand("result", "true_positive")})
	case t.ExplainNoRollback() != "":
		return &api.Step{Says: "see who got the change, and undo it in your application unless the rise is intended", Action: words.ShowChange.On(t.ID)}
	}
	return addressStep(s, op, api.Step{Says: "roll the change back, unless the rise is intended", Action: words.Rollback.On(t.ID)})
}

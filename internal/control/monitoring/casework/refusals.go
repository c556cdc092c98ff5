package casework

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// suggestForRefusals returns the step of a case in which Andon itself refuses requests, and nil for any other case. The
// caller holds mu.
func suggestForRefusals(s *state.State, op *state.Operator, caseID string) *api.Step {
	record := s.FindRefusalsOfCase(caseID)
	if record.Case == "" {
		return nil
	}
	if !record.IsOpen() {
		const says = "Andon no longer refuses the requests, so close the case if nothing is left to do"
		return addressStep(s, op, api.Step{Says: says, Action: words.CloseCase.On(caseID).Operand("result", "true_positive")})
	}
	problem := record.Problem
	if s.HiddenFrom(op, problem.Correction) || s.Correction(problem.Correction) == nil || s.IsMarked(problem.Correction) {
		problem.Correction = "" // Alerts repeat the step.
	}
	return addressStep(s, op, problem.SuggestFix())
}

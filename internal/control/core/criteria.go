package core

import (
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/words"
)

// RequireCriteria returns an error if the plan requires restoration criteria for a correction that has none.
// Break-glass does not skip this check, because any responder can record criteria without approval.
func RequireCriteria(s *state.State, id string, now time.Time) error {
	r := s.Correction(id)
	if r == nil || !s.LacksCriteria(r, now) {
		return nil
	}
	if lead := s.Correction(r.With); lead != nil && s.LacksCriteria(lead, now) {
		id = lead.ID // Its criteria count for both.
	}
	p := api.NewProblem("criteria_required",
		"Your plan requires restoration criteria before correction "+id+" is lifted or weakened, and none are recorded. Record them, and try again.")
	Suggest(p, words.AddCriteria(id))
	return p
}

// RequireCriteriaOfAct is RequireCriteria for each correction that a command lifts or weakens. do names its Action.
func RequireCriteriaOfAct(s *state.State, do string, questions []authority.Question, now time.Time) error {
	if do == evaluation.Act || do == evaluation.ReplaceAct || do == "acknowledge" { // These leave the correction as it is.
		return nil
	}
	for _, q := range questions {
		if err := RequireCriteria(s, q.Loosens, now); err != nil {
			return err
		}
	}
	return nil
}

package core

import (
	"cmp"
	"strconv"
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
	if do == DoesLevel { // Callers stay stopped.
		return nil
	}
	for _, q := range questions {
		if err := RequireCriteria(s, q.Loosens, now); err != nil {
			return err
		}
		if do == "lift" || do == "except" || do == DoesRestoration { // These check binding criteria, and can override them.
			continue
		}
		if err := RequireMetCriteria(s, q.Loosens, now, ""); err != nil {
			return err
		}
	}
	return nil
}

// RequireMetCriteria returns an error if a binding criterion of a correction is not met. Break-glass does not skip this
// check. override names the command's own way to override the criteria, and is "" if it has none.
func RequireMetCriteria(s *state.State, id string, now time.Time, override string) error {
	r := s.Correction(id)
	if r == nil || r.Status(now).Ended() || !s.IsHeldByCriteria(r) {
		return nil
	}
	unmet := s.ListUnmetCriteria(r)
	count := "1 binding criterion is"
	if len(unmet) > 1 {
		count = strconv.Itoa(len(unmet)) + " binding criteria are"
	}
	p := api.NewProblem("criteria_unmet", "Correction "+id+" cannot be lifted or weakened yet, because "+count+" not met. "+
		"Mark each criterion once it is met. "+
		cmp.Or(override, "Only a lift, an exception or a staged restoration can override them."))
	if unmet[0].IsOfCorrection() {
		id = unmet[0].ID
	}
	Suggest(p, words.Criteria.On(id))
	return p
}

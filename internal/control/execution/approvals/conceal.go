package approvals

import (
	"slices"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
)

// concealTexts hides what operators have written about a request that belongs to a need-to-know incident.
func concealTexts(s *state.State, p *state.PendingAct, v *api.PendingAct) {
	v.Says, v.Reason, v.Why = s.DescribeHidden(p.Do, p.SubjectIDs()...), state.HiddenText, state.ConcealText(v.Why)
	if v.Evidence != nil {
		evidence := *v.Evidence
		evidence.Reason, v.Evidence = state.ConcealText(evidence.Reason), &evidence
	}
	for i := range v.Answers {
		v.Answers[i].Reason = state.ConcealText(v.Answers[i].Reason)
	}
}

// concealEffects hides what a request does to corrections that are hidden from an operator. The caller holds no lock.
func (c *Service) concealEffects(op *state.Operator, v *api.PendingAct) {
	c.View(func(s *state.State) {
		subjects := append([]string{v.Subject}, v.Subjects...)
		inChanges := fleet.ConcealChanges(s, op, v.Changes, subjects...)
		if inResults := fleet.ConcealChanges(s, op, v.Results, subjects...); inChanges || inResults {
			v.Warnings = fleet.HiddenWarnings(v.Warnings)
		}
	})
}

// concealReview hides the texts of a review from an operator who may not see the incident of the reviewed act.
func concealReview(s *state.State, op *state.Operator, v *api.Review) {
	subjects := append([]string{v.Subject}, s.Mentions.OfReview(v)...)
	if !s.HiddenFrom(op, subjects...) {
		return
	}
	slices.Sort(subjects)
	act := map[string]string{"pull": "hard stop", "break-glass": "break-glass on"}[v.Of]
	v.Says, v.Reason, v.Statement = s.DescribeHidden(act, slices.Compact(subjects)...), state.HiddenText, state.ConcealText(v.Statement)
}

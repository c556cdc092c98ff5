package gateway

import (
	"context"

	"andon/correction"
	"andon/internal/gateway/review"
)

// A stage that suspends a session filter still has the filter's detector review each response with the steps before it.
// The response does not wait, and the result counts only for the stage's gate.

// listGatedReviews returns the session filters that a restoration has suspended for this request.
func (x *exchange) listGatedReviews() (rules []*correction.Rule) {
	if x.restoration.staged.Load() == nil {
		return nil
	}
	for _, r := range x.verdict.Returned {
		if isSessionFilter(r.Rule) {
			rules = append(rules, r.Rule)
		}
	}
	return rules
}

// reviewForGates reviews a complete response for the stages that count it. subject is nil if it has no tool calls.
func (s *reviewStage) reviewForGates(subject *review.Subject) {
	g := s.x.g
	for _, rule := range s.gated {
		gate := s.x.restoration.staged.Load().BeginReview(rule.Correction.ID)
		if gate == nil {
			continue
		}
		if subject == nil {
			gate.Pass()
			continue
		}
		detector, err := s.findDetector(rule, subject)
		if err != nil {
			gate.Fail()
			continue
		}
		v := g.reviewer().Prepare(rule, false, detector, subject)
		if !v.Reserve(true) {
			gate.Fail()
			continue
		}
		go g.guard.Do("session review for a restoration", func() {
			result := v.Run(context.Background())
			switch {
			case result.Matched:
				v.Pass() // The session's later calls must not count as matches too.
				gate.Match(result.Score)
			case result.Err != nil, v.IsPartial():
				gate.Fail()
			default:
				gate.Pass()
			}
		})
	}
}

package casework

import (
	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// FindExcludedApprovers tells a reader if a marking keeps an open request from getting its approvals. Otherwise it
// returns nil.
func FindExcludedApprovers(s *state.State, reader *state.Operator, p *state.PendingAct) *api.Exclusion {
	takes := core.TakesNow(s, p)
	missing := takes.Approvals
	consent := p.Consent(takes)
	for _, answer := range p.Answers {
		if answer.Yes && consent.WhyNot(s.Operators[answer.By].Person()) == "" {
			missing--
		}
	}
	records := append(IncidentsOf(s, p), p.SubjectIDs()...)
	if hold := s.Retention.Hold(p.Subject); hold != nil {
		records = append(records, hold.Incident)
	}
	approvers, _ := s.Eligible(ApprovalOf(s, p))
	return s.FindExclusion(reader, approvers, missing, records...)
}

// predictExclusion warns an operator if an incident's marking would keep their own requests from being approved, such
// as a lift or a filing. Otherwise it returns nil.
func predictExclusion(s *state.State, op *state.Operator, in *incident.Incident) *api.Exclusion {
	if op == nil || !in.NeedToKnow() || in.Status == incident.StatusClosed {
		return nil
	}
	for _, question := range listLikelyQuestions(s, in) {
		takes := core.Ask(s, question)
		signoff := state.FutureSignoff(question.Act, takes.Approvers, op.ID)
		approvers, _ := s.Eligible(s.RequireSight(signoff, in.ID))
		if exclusion := s.FindExclusion(op, approvers, takes.Approvals, in.ID); exclusion != nil {
			return exclusion
		}
	}
	return nil
}

// maxPredicted is how many corrections of an incident predictExclusion looks at.
const maxPredicted = 20

// listLikelyQuestions returns what the approval rules will probably have to decide during an incident. Until it has an
// active correction, a stop stands for those that may follow.
func listLikelyQuestions(s *state.State, in *incident.Incident) (questions []authority.Question) {
	for _, linked := range in.Corrections {
		if r := s.Correction(linked.ID); r != nil && !r.EndRecorded() && len(questions) < maxPredicted {
			questions = append(questions, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
		}
	}
	if len(questions) == 0 {
		stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Incident: in.ID}
		questions = append(questions, core.Question(s, authority.Loosen, &stop, nil))
	}
	return append(questions, core.AskToDisclose(s, in.ID))
}

package casework

import (
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/control/state/permit"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// nextOf returns the next step of a triage case, in one line.
func nextOf(s *state.State, op *state.Operator, k *incident.Case, early time.Time) string {
	if in := s.Book().Root(k.Incident); in != nil && !s.Book().Sees(fleet.ReaderOf(s, op), in) {
		return ""
	}
	next := s.Book().NextOf(k, func(in *incident.Incident) incident.Facts { return factsOf(s, in, early) })
	next.Who = whoCan(s, op, &next)
	return next.Line()
}

// whoCan says who can take the next step of an incident; "" if the operator can.
func whoCan(s *state.State, op *state.Operator, n *incident.NextStep) string {
	if n.Command == "" {
		return ""
	}
	barred := op.May(n.Action) != nil
	if barred && len(n.Lifts) == 0 {
		return words.Any(permit.Actions[n.Action].Names())
	}
	if n.Approval != "" {
		return whoAnswers(s, op, s.Authority.Acts[n.Approval])
	}
	var qs []authority.Question
	for _, id := range n.Lifts {
		r := s.Corrections[id]
		qs = append(qs, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
	}
	if len(qs) == 0 {
		return ""
	}
	if a := core.Ask(s, qs...); barred || !core.MayBy(s, &a, op) {
		allowed := permit.Actions[n.Action] | authority.SetOf(authority.Administrator)
		return words.Any((allowed & authority.SetOf(a.Roles...)).Names())
	}
	return ""
}

// whoAnswers says whose answer a request for approval waits for; "" if the operator's counts.
func whoAnswers(s *state.State, op *state.Operator, p *state.PendingAct) string {
	asks := p.Consent(p.Takes)
	counts := func(id string) bool {
		return !slices.ContainsFunc(p.Answers, func(a api.Answer) bool { return a.By == id }) && asks.WhyNot(s.Operators[id].Person()) == ""
	}
	if s.Operators[op.ID] != nil && counts(op.ID) {
		return ""
	}
	var names []string
	for _, id := range s.OperatorList {
		if counts(id) && len(names) < 3 {
			names = append(names, s.Operators[id].Name)
		}
	}
	if len(names) == 0 {
		return words.NoApprover
	}
	return words.Either(names)
}

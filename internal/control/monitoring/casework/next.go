package casework

import (
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// maxNamedOperators is how many operators a step names as able to take it.
const maxNamedOperators = 3

// nextOf returns the next step of a triage case; nil if there is none, or if the operator may not see it.
func nextOf(s *state.State, op *state.Operator, k *incident.Case, early time.Time) *api.Step {
	if in := s.Book().Root(k.Incident); in != nil && !s.Book().Sees(s.ReaderOf(op), in) {
		return nil
	}
	return stepFor(s, op, s.Book().NextOf(k, func(in *incident.Incident) incident.Facts { return factsOf(s, in, early) }))
}

// stepFor returns a next step for an operator, with who can take it if the operator cannot; nil if nothing is left to do.
func stepFor(s *state.State, op *state.Operator, n incident.NextStep) *api.Step {
	if n.Quotes != "" && s.HiddenFrom(op, n.Quotes) { // A merged incident keeps its own marking.
		return nil
	}
	var exclusion *api.Exclusion
	if n.Action.Is(words.Approve) {
		exclusion = FindExcludedApprovers(s, op, s.Approval(n.Action.ID))
	}
	switch {
	case n.Action == nil:
		return nil
	case exclusion != nil && exclusion.Action != nil && op.MayCall(ops.SetMarking.Spec) == nil:
		n.Says += ", but the need-to-know list excludes its approvers"
		n.Action = exclusion.Action
	case n.Action.Is(words.Approve) && whoAnswers(s, op, s.Approval(n.Action.ID)) == words.NoApprover:
		n.Says += ", but no operator can approve it"
		n.Action = words.ShowApproval.On(n.Action.ID)
	case n.Action.Is(words.Approve) && op.May(n.Permission) == nil:
		n.Who = whoAnswers(s, op, s.Approval(n.Action.ID))
	default:
		if roles, can := rolesFor(s, op, &n); !can {
			n.Who, n.Action.Roles = words.Any(roles.Names()), roles.Names()
		}
	}
	return &n.Step
}

// rolesFor reports whether an operator can take a next step, and if not, which roles can.
func rolesFor(s *state.State, op *state.Operator, n *incident.NextStep) (roles authority.Set, can bool) {
	barred := op.May(n.Permission) != nil
	if len(n.Lifts)+len(n.Exempts) == 0 {
		return ops.FindPermission(n.Permission).Roles, !barred
	}
	qs := ListExemptionQuestions(s, n.Exempts)
	for _, id := range n.Lifts {
		r := s.Correction(id)
		qs = append(qs, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
	}
	a := core.Ask(s, qs...)
	allowed := ops.FindPermission(n.Permission).Holders()
	return allowed & authority.SetOf(a.Roles...), !barred && core.MayBy(s, &a, op)
}

// ListExemptionQuestions returns what the approval rules must decide before an eval is exempted from corrections.
func ListExemptionQuestions(s *state.State, corrections []string) (qs []authority.Question) {
	for _, id := range corrections {
		qs = append(qs, core.Question(s, authority.Loosen, &s.Correction(id).Correction, new(0.0))) // no share of the traffic is exempted
	}
	return qs
}

// whoAnswers says whose answer a request for approval waits for; "" if the operator's counts.
func whoAnswers(s *state.State, op *state.Operator, p *state.PendingAct) string {
	operators, whyNot := s.Eligible(ApprovalOf(s, p))
	if whyNot(op) == "" {
		return ""
	}
	names, unenrolled := operators.Names()
	if len(names) == 0 {
		names = unenrolled
	}
	if len(names) == 0 {
		return words.NoApprover
	}
	return words.Either(names[:min(len(names), maxNamedOperators)])
}

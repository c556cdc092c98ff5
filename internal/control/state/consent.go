package state

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/authority"
)

// This file defines which approvals each kind of request needs, except for steps of custody
// cases (see package custody). authority.Consent decides whose approval counts.

// Consent returns who can approve a request that needs takes.
func (p *PendingAct) Consent(takes authority.Answer) *authority.Consent {
	return &authority.Consent{Need: takes.Approvals, Roles: authority.SetOf(takes.Approvers...), AskedBy: []string{p.By}, AskedAt: p.At}
}

// Consent returns who can ratify a correction. It must have a ruling.
func (r *Record) Consent() *authority.Consent {
	u := r.Ratification
	return &authority.Consent{Need: u.Approvals, Roles: authority.SetOf(u.Approvers...), AskedBy: []string{r.CreatedBy, u.asker}, AskedAt: r.Since(), Given: u.By}
}

// ReviewBy returns who can review an act: any operator who had an account then, and neither did it nor asked for it.
func ReviewBy(s *State, v *api.Review) *authority.Consent {
	request := cmp.Or(s.carriedOut(v.Entry), &PendingAct{By: v.By})
	return &authority.Consent{Need: 1, Roles: authority.Anyone, AskedBy: []string{v.By, request.By}, AskedAt: v.At}
}

// HasReviewer reports whether an operator can conclude a review, now or after getting a role for it.
func HasReviewer(s *State, v *api.Review) bool {
	others := ReviewBy(s, v)
	return slices.ContainsFunc(s.OperatorList, func(id string) bool { return others.WhyNot(s.Operators[id].Person()) == "" })
}

// Person returns an operator as package authority needs it.
func (op *Operator) Person() authority.Person {
	if op == nil {
		return authority.Person{}
	}
	return authority.Person{ID: op.ID, Active: op.Active(), Created: op.Created, Roles: op.Roles, RolesAt: op.Tenures.At}
}

// WhyNot returns why the approval of a request's caller does not count; "" if it does. The
// caller's token may have fewer roles than its operator.
func (s *State) WhyNot(op *Operator, c *authority.Consent) authority.Refusal {
	why := c.WhyNot(s.Operators[op.ID].Person())
	if why == "" && !op.Roles.Meets(c.Roles) {
		why = authority.NoRole
	}
	return why
}

package state

import (
	"cmp"

	"andon/api"
	"andon/authority"
)

// This file defines which approvals each kind of request needs, except for steps of custody
// cases (see package custody). authority.Consent decides whose approval counts when the ledger is
// replayed. Commands and hints call Eligible, which checks more.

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

// Person returns an operator as package authority needs it.
func (op *Operator) Person() authority.Person {
	if op == nil {
		return authority.Person{}
	}
	return authority.Person{ID: op.ID, Active: op.Active(), Created: op.Created, Roles: op.Roles, RolesAt: op.Tenures.At}
}

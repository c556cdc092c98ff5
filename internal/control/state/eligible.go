package state

import (
	"slices"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Signoff is an act that operators have to approve, ratify, review or release.
type Signoff struct {
	*authority.Consent

	Action    string               // the permission that the command needs, see ops.Permission; "": none
	Visible   func(*Operator) bool // reports whether an operator may see the act; nil: every operator may
	OnePerson bool                 // one operator is enough, so it does not matter who else has seen their token
}

// Refusals that Eligible adds to those of authority.Consent.
const (
	NotPermitted authority.Refusal = "lacks the permission"
	Hidden       authority.Refusal = "may not see it"
	NotEnrolled  authority.Refusal = "has not enrolled yet"
	ForeignToken authority.Refusal = "uses a token that another operator created"
)

// Approvers are the operators who can sign off an act, in the order of their creation.
type Approvers struct {
	Ready      []*Operator
	Unenrolled []*Operator // they can once they have enrolled
	Excluded   []*Operator // they could if they were allowed to see the act
}

// Eligible decides who may sign off an act. The commands that approve, ratify, review and release call
// it, and so does every hint about them, so that no hint names an operator whom the command refuses.
//
// whyNot returns "" if the command accepts the caller of a request. It also checks the caller's token,
// which may allow less than their account.
func (s *State) Eligible(act Signoff) (operators Approvers, whyNot func(caller *Operator) authority.Refusal) {
	whyNotIfVisible := func(caller *Operator) authority.Refusal {
		if why := act.WhyNot(s.Operators[caller.ID].Person()); why != "" {
			return why
		}
		switch {
		case act.Roles != authority.Anyone && !caller.Roles.Meets(act.Roles):
			return authority.NoRole
		case act.Action != "" && !caller.isPermitted(act.Action):
			return NotPermitted
		case act.OnePerson:
			return ""
		case caller.First:
			return NotEnrolled
		case caller.usesForeignToken():
			return ForeignToken
		}
		return ""
	}
	whyNot = func(caller *Operator) authority.Refusal {
		if act.Visible != nil && !act.Visible(caller) {
			return Hidden
		}
		return whyNotIfVisible(caller)
	}
	for _, id := range s.OperatorList {
		switch op := s.Operators[id]; whyNot(op) {
		case "":
			operators.Ready = append(operators.Ready, op)
		case NotEnrolled:
			operators.Unenrolled = append(operators.Unenrolled, op)
		case Hidden:
			if why := whyNotIfVisible(op); why == "" || why == NotEnrolled {
				operators.Excluded = append(operators.Excluded, op)
			}
		}
	}
	return operators, whyNot
}

// MaxNamed is the largest number of operators that an answer of the API names as able to do something.
const MaxNamed = 20

// Names returns the names of the first MaxNamed operators of each group. ready is never nil.
func (a Approvers) Names() (ready, unenrolled []string) {
	ready = []string{}
	for _, op := range a.Ready[:min(len(a.Ready), MaxNamed)] {
		ready = append(ready, op.Name)
	}
	for _, op := range a.Unenrolled[:min(len(a.Unenrolled), MaxNamed)] {
		unenrolled = append(unenrolled, op.Name)
	}
	return ready, unenrolled
}

// Explain tells an operator why they cannot sign off the act; "" if why is empty.
func (act Signoff) Explain(why authority.Refusal) string {
	switch why {
	case "":
		return ""
	case authority.NoRole:
		return "you need the role " + words.Either(act.Roles.Names()) + ", which your current login does not have"
	case authority.Asked:
		return "you made the request yourself and another operator must sign off"
	case authority.Twice:
		return "you have already given your approval"
	case authority.CameLater:
		return "your account was created after the request was made"
	case authority.RoleIsLate:
		return "you received the required role after the request was made"
	case authority.NotActive:
		return "you are no longer an operator"
	case Hidden:
		return "it belongs to a need-to-know incident, so its reason and effect are hidden from you"
	case NotEnrolled:
		return "you have not enrolled yet to replace your initial token"
	case ForeignToken:
		return "you are using an API token that another operator created"
	}
	return "your role or API token lacks the permission " + act.Action
}

// Signoff returns the approval of a request that needs takes. It lacks Visible, which depends on
// incidents; State.RequireSight adds it.
func (p *PendingAct) Signoff(takes authority.Answer) Signoff {
	c := p.Consent(takes)
	for _, a := range p.Answers {
		c.Given = append(c.Given, a.By)
	}
	return Signoff{Consent: c, Action: "approval.give"}
}

// Signoff returns the ratification of a correction. It must have a ruling.
func (r *Record) Signoff() Signoff { return Signoff{Consent: r.Consent(), Action: "correction.ratify"} }

// FutureSignoff returns the sign-off that an act would need if the requesters asked for it now.
func FutureSignoff(act authority.Act, approvers []authority.Role, requesters ...string) Signoff {
	c := &authority.Consent{Roles: authority.SetOf(approvers...), AskedBy: requesters}
	if act == authority.Tighten || act == authority.Instruct {
		return Signoff{Consent: c, Action: "correction.ratify"}
	}
	return Signoff{Consent: c, Action: "approval.give"}
}

// ReviewOf returns the review of a hard stop or of a use of break-glass.
func (s *State) ReviewOf(v *api.Review) Signoff {
	return Signoff{Consent: ReviewBy(s, v), Action: "review.conclude"}
}

// HasReviewer reports whether an operator can conclude a review, now or after enrolling or getting a role.
func HasReviewer(s *State, v *api.Review) bool {
	operators, _ := s.Eligible(Signoff{Consent: ReviewBy(s, v), OnePerson: true})
	return len(operators.Ready) > 0
}

// ReleaseOf returns the release of a held notice.
func ReleaseOf(n *notice.Notice) Signoff {
	c := &authority.Consent{Need: n.Needs, Roles: authority.Anyone, Given: slices.Clip(n.ReleasedBy)}
	return Signoff{Consent: c, Action: "notice.release", OnePerson: n.Needs <= 1}
}

// isPermitted reports whether May allows an action. Unlike May, it does not record the action as checked.
func (op *Operator) isPermitted(action string) bool {
	inScope := op.Via == nil || op.Via.Cred.Kind != entry.KindAPI || op.Via.Cred.Scopes.Allow(action)
	return inScope && op.Roles.Meets(ops.FindPermission(action).Holders())
}

// usesForeignToken reports whether the caller's API token was created by another operator.
func (op *Operator) usesForeignToken() bool {
	return op.Via != nil && op.Via.Cred.Kind == entry.KindAPI && op.Via.Cred.By != op.ID
}

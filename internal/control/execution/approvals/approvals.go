package approvals

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// outcome adds the effect of an approved command that made an order. The caller holds mu
// for writing.
func (c *Service) outcome(s *state.State, p *state.PendingAct, v *api.PendingAct) {
	if p.Revision == 0 {
		return
	}
	now := c.Cfg.Now()
	for _, id := range p.Corrections {
		if r := s.Correction(id); r != nil && r.Revision == p.Revision { // not changed since
			// Gateways get all of them at once, so any will do, unless one has more gaps.
			if e, ms := c.fleet.Effect(s, r, now); v.Effect == nil || e.Limited > v.Effect.Limited {
				v.Effect, v.TimeToEffect = &e, ms
			}
		}
	}
	if v.Effect != nil {
		return
	}
	e := c.fleet.EffectOf(s, p.Revision, now, func(*registry.Point, *api.PointEffect) {})
	v.Effect = &e
}

// agreed returns the required approvals of a request with those given that count now, from
// operators who still have the role.
func agreed(s *state.State, p *state.PendingAct, takes authority.Answer) *authority.Consent {
	c := p.Consent(takes)
	for _, a := range p.Answers {
		if a.Yes {
			c.Give(s.Operators[a.By].Person())
		}
	}
	return c
}

func noAct(id string) error {
	return api.NewProblem("not_found", "There is no approval request "+strconv.Quote(api.Short(id))+". To see all requests: andon approvals --all")
}

// openAct returns a request for approval that can still be answered.
func openAct(s *state.State, id string, early time.Time) (*state.PendingAct, error) {
	p := s.Approval(id)
	if p == nil {
		return nil, noAct(id)
	}
	if p.State != state.ActOpen {
		closed := api.NewProblem("approval_closed", fmt.Sprintf("Approval request %s is no longer open (%s at %s).", p.ID, words.DescribeApprovalState(p.State), p.Ended.Format(time.RFC3339)))
		closed.Hint = "andon approvals show " + p.ID
		return nil, closed
	}
	if !early.Before(p.Until) && p.Takes.Then != authority.Stay {
		return nil, api.NewProblem("approval_closed", fmt.Sprintf("Approval request %s expired at %s. Run the original command again to make a new request.", p.ID, p.Until.Format(time.RFC3339)))
	}
	return p, nil
}

// answerable is openAct for an operator who wants to answer with an action, approval.give or
// approval.decline. It returns an error if the answer would not count.
func answerable(s *state.State, op *state.Operator, action, id string, early time.Time) (*state.PendingAct, error) {
	if !casework.SeesAct(s, op, s.Approval(id)) {
		return nil, noAct(id)
	}
	p, err := openAct(s, id, early)
	if err != nil {
		return nil, err
	}
	act := casework.ApprovalOf(s, p)
	act.Action = action
	_, whyNot := s.Eligible(act)
	why := whyNot(op)
	if why == "" {
		return p, nil
	}
	if i := slices.IndexFunc(p.Answers, func(a api.Answer) bool { return a.By == op.ID }); i >= 0 {
		return nil, api.NewProblem("approval_twice", fmt.Sprintf("You already responded to approval request %s at %s. Each operator counts only once.", p.ID, p.Answers[i].At.Format(time.RFC3339)))
	}
	if why == state.Hidden {
		return nil, api.NewProblem("forbidden", "You cannot approve or decline request "+p.ID+", because "+act.Explain(why)+
			". Ask "+s.NameOf(p.By)+" to add you to the incident's need-to-know list.")
	}
	if err := op.OwnHand(); err != nil {
		return nil, err
	}
	return nil, api.NewProblem("not_independent", "You cannot approve or decline request "+p.ID+", because "+whyNotYou(act, why)+".")
}

// approve adds an approval. If it is the last one needed, the command is carried out in the
// same transaction.
func (c *Service) approve(ctx context.Context, op *state.Operator, id, reason string) error {
	if err := c.namedlist.Prepare(id); err != nil {
		return err
	}
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p, err := answerable(s, op, "approval.give", id, now)
		if err != nil {
			return nil, err
		}
		drafts := []core.Draft{{Kind: entry.TypeGiven, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}
		takes := core.TakesNow(s, p)
		given := agreed(s, p, takes)
		if given.Give(s.Operators[op.ID].Person()); !given.Met() {
			return drafts, nil
		}
		proposer := s.Operators[p.By]
		switch {
		case !proposer.Active():
			return append(drafts, core.Draft{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: "the requester is no longer an operator"}}), nil
		case !takes.May(proposer.Roles):
			return append(drafts, core.Draft{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: "the requester no longer has the required role"}}), nil
		}
		done, gone, err := c.draft(s, p, now)
		if err != nil && api.AsProblem(err).Retry {
			return nil, err // the request stays, and so does the operator's answer
		}
		if err != nil {
			gone = api.AsProblem(err).Detail
		}
		if gone != "" {
			return append(drafts, core.Draft{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: gone}}), nil
		}
		return append(append(drafts, core.Draft{Kind: entry.TypeCarried, Body: entry.EndedBody{ID: p.ID, Then: len(done)}}), done...), nil
	})
	if err == nil {
		c.retention.EraseAgreed(ctx, id)
	}
	return err
}

func (c *Service) decline(ctx context.Context, op *state.Operator, id, reason string) error {
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p, err := answerable(s, op, "approval.decline", id, now)
		if err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: entry.TypeDeclined, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}, nil
	})
	return err
}

// whyNotYou tells an operator why their answer to a request would not count.
func whyNotYou(act state.Signoff, why authority.Refusal) string {
	if why == authority.CameLater || why == authority.RoleIsLate {
		return act.Explain(why) + ". The requester can withdraw it and ask again, so that your approval counts"
	}
	return act.Explain(why)
}

func (c *Service) withdrawAct(ctx context.Context, op *state.Operator, id, reason string) error {
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if !casework.SeesAct(s, op, s.Approval(id)) {
			return nil, noAct(id)
		}
		p, err := openAct(s, id, now)
		if err != nil {
			return nil, err
		}
		if p.By != op.ID {
			return nil, api.NewProblem("not_independent", fmt.Sprintf("Only the requester, %[2]s, can withdraw approval request %[1]s. You can decline it instead.", p.ID, s.NameOf(p.By)))
		}
		return []core.Draft{{Kind: entry.TypeRetracted, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}, nil
	})
	return err
}

// lapsedActs ends requests that were not approved in time.
func lapsedActs(s *state.State, early time.Time) []core.Draft {
	var out []core.Draft
	for _, id := range s.Open[state.OpenApproval].Due(early) {
		b := entry.EndedBody{ID: id, Why: "the deadline for approval passed"}
		if s.Approval(id).Takes.Then == authority.Stay {
			b = entry.EndedBody{ID: id, Overdue: true}
		}
		out = append(out, core.Draft{Kind: entry.TypeLapsed, Body: b})
	}
	return out
}

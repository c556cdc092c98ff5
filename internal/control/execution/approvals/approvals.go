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
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/words"
)

// outcome adds the effect of an approved command that made an order. The caller holds mu
// for writing.
func (c *Service) outcome(p *state.PendingAct, v *api.PendingAct) {
	if p.Revision == 0 {
		return
	}
	now := c.Cfg.Now()
	for _, id := range p.Corrections {
		if r := c.State.Corrections[id]; r != nil && r.Revision == p.Revision { // not changed since
			e, ms := c.fleet.Effect(r, now)
			v.Effect, v.TimeToEffect = &e, ms
			return
		}
	}
	e := c.fleet.EffectOf(p.Revision, now, func(*fleet.Point, *api.PointEffect) {})
	v.Effect = &e
}

// States of a request for approval.
const (
	ActLapsed = "lapsed"
	actFailed = "failed"
)

// takesNow returns the approvals that a request needs now: those at the time of the
// request, and those by the current rules. A later plan can add requirements but not remove
// any.
func takesNow(s *state.State, p *state.PendingAct) authority.Answer {
	if p.State != state.ActOpen || len(p.Questions) == 0 {
		return p.Takes
	}
	qs := slices.Clone(p.Questions)
	for _, id := range append([]string{p.Subject}, p.Subjects...) { // their incidents may have become more severe
		r := s.Corrections[id]
		switch {
		case r == nil:
		case p.Do == "lift", p.Do == correct.DoesRestoration:
			qs = append(qs, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
		case p.Do == "except":
			qs = append(qs, core.Question(s, authority.Loosen, &r.Correction, p.Questions[0].Share))
		}
	}
	if p.Do == evaluation.Act {
		asked, _ := api.Read[evaluation.Asked](p.What) // it was checked when it was asked for
		for _, id := range asked.Except {
			qs = append(qs, core.Question(s, authority.Loosen, &s.Corrections[id].Correction, p.Questions[0].Share))
		}
	}
	return core.AskMore(s, p.Takes, qs...)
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
	return api.NewProblem("not_found", "there is no request for approval "+strconv.Quote(api.Short(id)))
}

// openAct returns a request for approval that can still be answered.
func openAct(s *state.State, id string, early time.Time) (*state.PendingAct, error) {
	p := s.Authority.Acts[id]
	if p == nil {
		return nil, noAct(id)
	}
	if p.State != state.ActOpen {
		closed := api.NewProblem("approval_closed", fmt.Sprintf("%s is no longer open: %s at %s", p.ID, p.State, p.Ended.Format(time.RFC3339)))
		closed.Hint = "andon approvals show " + p.ID
		return nil, closed
	}
	if !early.Before(p.Until) && p.Takes.Then != authority.Stay {
		return nil, api.NewProblem("approval_closed", fmt.Sprintf("%s was open until %s; send the command again", p.ID, p.Until.Format(time.RFC3339)))
	}
	return p, nil
}

// answerable is openAct for an operator who wants to answer. It returns an error if the
// answer would not count.
func answerable(s *state.State, op *state.Operator, id string, early time.Time) (*state.PendingAct, error) {
	if !casework.SeesAct(s, op, s.Authority.Acts[id]) {
		return nil, noAct(id)
	}
	p, err := openAct(s, id, early)
	if err != nil {
		return nil, err
	}
	for _, a := range p.Answers {
		if a.By == op.ID {
			return nil, api.NewProblem("approval_twice", fmt.Sprintf("you answered %s at %s; each operator counts once", p.ID, a.At.Format(time.RFC3339)))
		}
	}
	if err := op.OwnHand(); err != nil {
		return nil, err
	}
	c := p.Consent(takesNow(s, p))
	if why := s.WhyNot(op, c); why != "" {
		return nil, api.NewProblem("not_independent", "you cannot answer "+p.ID+": "+whyNotYou(c, why))
	}
	return p, nil
}

// approve adds an approval. If it is the last one needed, the command is carried out in the
// same transaction.
func (c *Service) approve(ctx context.Context, op *state.Operator, id, reason string) error {
	if err := c.namedlist.Prepare(id); err != nil {
		return err
	}
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p, err := answerable(s, op, id, now)
		if err != nil {
			return nil, err
		}
		drafts := []core.Draft{{Kind: entry.TypeGiven, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}
		takes := takesNow(s, p)
		given := agreed(s, p, takes)
		if given.Give(s.Operators[op.ID].Person()); !given.Met() {
			return drafts, nil
		}
		proposer := s.Operators[p.By]
		switch {
		case !proposer.Active():
			return append(drafts, core.Draft{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: "its requester is no longer an operator"}}), nil
		case !takes.May(proposer.Roles):
			return append(drafts, core.Draft{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: "its requester no longer has the required role"}}), nil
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
		p, err := answerable(s, op, id, now)
		if err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: entry.TypeDeclined, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}, nil
	})
	return err
}

// whyNotYou tells an operator why their answer to a request would not count.
func whyNotYou(c *authority.Consent, why authority.Refusal) string {
	const again = "; you could answer a new request"
	switch why {
	case authority.NoRole:
		return "that needs the role " + words.Either(c.Roles.Names()) + ", and you are logged in without it"
	case authority.Asked:
		return "you asked for it, so another operator has to"
	case authority.Twice:
		return "you have already approved it"
	case authority.CameLater:
		return "you became an operator after it was asked for" + again
	case authority.RoleIsLate:
		return "you were given the role after it was asked for" + again
	}
	return "you are no longer an operator"
}

func (c *Service) withdrawAct(ctx context.Context, op *state.Operator, id, reason string) error {
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p, err := openAct(s, id, now)
		if err != nil {
			return nil, err
		}
		if !casework.SeesAct(s, op, p) {
			return nil, noAct(id)
		}
		if p.By != op.ID {
			return nil, api.NewProblem("not_independent", fmt.Sprintf("only %[2]s can withdraw %[1]s; you can decline it", p.ID, s.NameOf(p.By)))
		}
		return []core.Draft{{Kind: entry.TypeRetracted, Body: entry.AnsweredBody{ID: p.ID, Reason: reason}}}, nil
	})
	return err
}

// lapsedActs ends requests that were not approved in time.
func lapsedActs(s *state.State, early time.Time) []core.Draft {
	var out []core.Draft
	for _, id := range s.Open[state.OpenApproval].Due(early) {
		b := entry.EndedBody{ID: id, Why: "not approved in time"}
		if s.Authority.Acts[id].Takes.Then == authority.Stay {
			b = entry.EndedBody{ID: id, Overdue: true}
		}
		out = append(out, core.Draft{Kind: entry.TypeLapsed, Body: b})
	}
	return out
}

package core

import (
	"cmp"
	"context"
	"errors"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/control/state"
)

// A preview runs the code of the command itself on the current state, and writes nothing.

// trialKey is the context key for commands that are decided but not carried out; its value
// is the *Trial that receives the drafts.
type trialKey struct{}

type Trial struct{ Drafts []Draft }

func Trying(ctx context.Context) bool { return ctx.Value(trialKey{}) != nil }

// Outcomes of a command that was tried.
const (
	WouldApply   = "applied"   // at once
	WouldWait    = "waits"     // needs approvals first
	WouldRefuse  = "refused"   // with the problem
	WouldNothing = "unchanged" // nothing to change
)

// Try decides a command without carrying it out, and returns the outcome.
func (c *Core) Try(ctx context.Context, op *state.Operator, run func(ctx context.Context) error) *api.Trial {
	return c.TryInto(ctx, &Trial{}, op, run)
}

// TryInto is Try for a caller that also needs the drafts.
func (c *Core) TryInto(ctx context.Context, t *Trial, op *state.Operator, run func(ctx context.Context) error) *api.Trial {
	err := run(context.WithValue(ctx, trialKey{}, t))
	v := &api.Trial{Outcome: WouldApply}
	var w *PendingError
	if err != nil && !errors.As(err, &w) {
		return &api.Trial{Outcome: WouldRefuse, Problem: api.AsProblem(err)}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	s := c.state
	if err == nil && len(t.Drafts) == 0 {
		v.Outcome = WouldNothing
	}
	var signoff state.Signoff
	var subjects []string // of an approval request
	asks := func(b *entry.AskedBody, takes authority.Answer) {
		subjects = b.SubjectIDs()
		v.Approvals, v.Approvers, v.Until, v.Then, v.Rules = takes.Approvals, takes.Approvers, b.Until, takes.Then, takes.Rules
	}
	ruled := func(r *entry.Ratification, requesters ...string) {
		if r != nil {
			v.Approvals, v.Approvers, v.Until, v.Then, v.Rules = r.Approvals, r.Approvers, r.Until, r.Then, r.Rules
			signoff = state.FutureSignoff(authority.Tighten, r.Approvers, requesters...)
		}
	}
	if w != nil {
		v.Outcome = WouldWait
		if p := s.Approval(w.ID); p != nil && len(t.Drafts) == 0 {
			takes := TakesNow(s, p)
			asks(&p.AskedBody, takes)
			v.Waiting, signoff = w.ID, p.Signoff(takes)
		}
	}
	for _, d := range t.Drafts {
		switch b := d.Body.(type) {
		case entry.AskedBody:
			asks(&b, b.Takes)
			signoff = (&state.PendingAct{By: op.ID}).Signoff(b.Takes)
		case entry.CreatedBody:
			ruled(b.Ratification, op.ID)
		case entry.ChangedBody:
			ruled(b.Ratification, op.ID, cmp.Or(s.Correction(b.ID), &state.Record{}).CreatedBy)
		}
	}
	if v.Approvals > 0 {
		operators, _ := s.Eligible(s.RequireSight(signoff, subjects...))
		v.CanAnswer, v.ToEnrol = operators.Names()
		v.Excluded = s.FindExclusion(op, operators, v.Approvals, subjects...)
	}
	return v
}

// BreakGlassFor reads ?break_glass=true of a preview. refused is the error that the command
// would get because the caller has not confirmed who they are.
func (cl *Call) BreakGlassFor() (glass bool, refused, err error) {
	if glass, err = cl.Flag("break_glass", "true"); err != nil || !glass {
		return false, nil, err
	}
	refused = cl.StepUp("use break-glass to skip approvals")
	cl.W.Header().Del("WWW-Authenticate") // the preview itself needs no step-up
	return true, refused, nil
}

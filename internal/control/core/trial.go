package core

import (
	"context"
	"errors"
	"strings"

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
		p := *api.AsProblem(err)
		p.Detail = strings.TrimSuffix(p.Detail, "; nothing was changed")
		return &api.Trial{Outcome: WouldRefuse, Problem: &p}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if err == nil && len(t.Drafts) == 0 {
		v.Outcome = WouldNothing
	}
	if w != nil {
		v.Outcome = WouldWait
		if p := c.State.Authority.Acts[w.ID]; p != nil && len(t.Drafts) == 0 {
			trialAsks(v, &c.State.Authority.Acts[w.ID].AskedBody)
			v.Waiting = w.ID
		}
	}
	for _, d := range t.Drafts {
		switch b := d.Body.(type) {
		case entry.AskedBody:
			trialAsks(v, &b)
		case entry.CreatedBody:
			trialRuled(v, b.Ratification)
		case entry.ChangedBody:
			trialRuled(v, b.Ratification)
		}
	}
	if v.Approvals > 0 {
		v.CanAnswer, v.ToEnrol = others(c.State, op, authority.SetOf(v.Approvers...))
	}
	return v
}

func trialAsks(v *api.Trial, b *entry.AskedBody) {
	v.Approvals, v.Approvers, v.Until, v.Then, v.Rules = b.Takes.Approvals, b.Takes.Approvers, b.Until, b.Takes.Then, b.Takes.Rules
}

func trialRuled(v *api.Trial, r *entry.Ratification) {
	if r != nil {
		v.Approvals, v.Approvers, v.Until, v.Then, v.Rules = r.Approvals, r.Approvers, r.Until, r.Then, r.Rules
	}
}

// others lists the operators other than op who can approve with one of the roles, and those
// who could once they have enrolled.
func others(s *state.State, op *state.Operator, approvers authority.Set) (can, toEnrol []string) {
	for _, id := range s.OperatorList {
		o := s.Operators[id]
		if !o.Active() || o.ID == op.ID || !o.Roles.Meets(approvers) {
			continue
		}
		names := &can
		if o.First {
			names = &toEnrol
		}
		if len(*names) < MaxCanAnswer {
			*names = append(*names, o.Name)
		}
	}
	return can, toEnrol
}

// BreakGlassFor reads ?break_glass=true of a preview. refused is the error that the command
// would get because the caller has not confirmed who they are.
func (cl *Call) BreakGlassFor() (glass bool, refused, err error) {
	if glass, err = cl.Flag("break_glass", "true"); err != nil || !glass {
		return false, nil, err
	}
	refused = cl.StepUp("break the glass")
	cl.W.Header().Del("WWW-Authenticate") // the preview itself needs no step-up
	return true, refused, nil
}

package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/words"
	"andon/recovery/stage"
)

const (
	breachErrors = 5  // as in the breach of the plan's stages
	beforeFault  = 30 // calls that the second stage serves before the fault; fewer than its samples, so it cannot pass first
)

// agreed sends a command that loosens as the commander, and has the approver agree to it.
func (p *play) agreed(ctx context.Context, path string, body any) error {
	_, err := post[api.Restoration](ctx, p.commander, path, body)
	var waits *client.Waiting
	if err == nil {
		return errors.New(path + " has needed no approval, although the plan asks for one")
	} else if !errors.As(err, &waits) {
		return err
	}
	id := waits.Approval.ID
	p.say("To loosen takes a second person: %s approves.", approverName)
	p.command("approve", id)
	_, err = post[api.PendingAct](ctx, p.approver, "/approvals/"+id+"/approve", api.Approve{})
	return err
}

// follow waits until the restoration meets a condition.
func (p *play) follow(ctx context.Context, condition string, holds func(*api.Restoration) bool) (*api.Restoration, error) {
	return await(ctx, p, "/restorations/"+p.restoration, condition, func(r *api.Restoration) error {
		return unless(holds(r), "%s; it needs: %q", r.Says, r.Needs)
	})
}

// opened waits until a stage has opened.
func (p *play) opened(ctx context.Context, step int) (*api.Restoration, error) {
	r, err := p.follow(ctx, fmt.Sprintf("stage %d is open", step), func(r *api.Restoration) bool { return r.Step >= step || r.State == "done" })
	if err == nil {
		p.item("stage %d, %s: open", step, stage.Percent(*r.Steps[step-1].Share))
	}
	return r, err
}

// passed waits until a stage has passed, and says what it served until the last look before that.
func (p *play) passed(ctx context.Context, step int) error {
	var users int
	var calls api.RestorationCounts
	r, err := p.follow(ctx, fmt.Sprintf("stage %d has passed", step), func(r *api.Restoration) bool {
		if r.Proven < step && r.Step == step && r.Counts != nil {
			users, calls = p.callers.counts().admitted, *r.Counts
		}
		return r.Proven >= step || r.State == "done"
	})
	if err == nil {
		p.item("stage %d, %s: passed; %d of %d users served, %s, %s", step, stage.Percent(*r.Steps[step-1].Share),
			users, usersPerOrg, words.Plural(calls.Served, "call"), words.Plural(calls.Errors, "error"))
	}
	return err
}

// breach ends when a fault in the second stage has closed it again on every gateway.
func (p *play) breach(ctx context.Context) error {
	const reason = "the fix passes its case"
	p.say("%s asks to give %s access back, in the playbook's stages.", commanderName, misuser)
	p.command("restore", p.block, "--reason", reason)
	if err := p.agreed(ctx, "/restorations", api.NewRestoration{Corrections: []string{p.block}, Reason: reason}); err != nil {
		return err
	}
	if _, err := await(ctx, p, "/corrections/"+p.block, "the block has a restoration", func(c *api.Correction) error {
		p.restoration = c.Restoration
		return unless(c.Restoration != "", "none")
	}); err != nil {
		return err
	}
	first, err := p.opened(ctx, 1)
	if err != nil {
		return err
	}
	p.item("its gate: %s", first.Steps[0].Pass)
	if err := p.passed(ctx, 1); err != nil {
		return err
	}
	if _, err := p.opened(ctx, 2); err != nil {
		return err
	}
	if _, err := p.follow(ctx, fmt.Sprintf("stage 2 has served %d calls", beforeFault), func(r *api.Restoration) bool {
		return r.Counts != nil && r.Counts.Served >= beforeFault
	}); err != nil {
		return err
	}

	p.say("The demo plants a fault: the provider fails for the users of stage 2.")
	p.callers.failFrom(first.Revision) // they were refused while only the first stage was open
	r, err := p.follow(ctx, "a breach has closed stage 2 on every gateway", func(r *api.Restoration) bool {
		return r.Cause == "breach" && r.Effect != nil && r.Effect.Enforcing == len(p.gateways)
	})
	if err != nil {
		return err
	}
	n, err := p.seen(ctx, "callers have got the errors", func(n *counts) error { return unless(len(n.failed) >= breachErrors, "%d", len(n.failed)) })
	if err != nil {
		return err
	}
	p.item("stage 2, %s: breach of %s", stage.Percent(*r.Steps[1].Share), r.Why)
	last := slices.MaxFunc(r.Effect.Points, func(a, b api.PointEffect) int { return a.EnforcingAt.Compare(b.EnforcingAt) })
	p.say("Stage 2 is closed on %d of %d gateways, %s after error number %d.", r.Effect.Enforcing, r.Effect.Desired, between(n.failed[breachErrors-1], last.EnforcingAt), breachErrors)
	p.say("No person was asked. Stage %d had passed, and stays open.", r.Step)
	p.command("restorations", "show", p.restoration)
	return nil
}

// between formats the time from one event to another, if both were observed.
func between(from, to time.Time) string {
	if to.IsZero() {
		return "an unknown time"
	}
	return words.Span(to.Sub(from))
}

// restore ends when the block is lifted, every user is served, and every contact knows it.
func (p *play) restore(ctx context.Context) error {
	const reason = "the provider works again"
	p.callers.failFrom(0)
	before := p.callers.counts()
	p.say("The fault is removed. After a breach, the stages need approval again.")
	p.command("restorations", "resume", p.restoration, "--reason", reason)
	if err := p.agreed(ctx, "/restorations/"+p.restoration+"/resume", api.ResumeRestoration{Reason: reason}); err != nil {
		return err
	}
	r, err := p.follow(ctx, "the restoration goes on", func(r *api.Restoration) bool { return r.State != "tightened" })
	if err != nil {
		return err
	}
	for i, x := range r.Steps {
		if i < r.Proven {
			p.item("stage %d, %s: still open", i+1, stage.Percent(*x.Share))
			continue
		}
		if _, err := p.opened(ctx, i+1); err != nil {
			return err
		}
		if err := p.passed(ctx, i+1); err != nil {
			return err
		}
	}
	if _, err := await(ctx, p, "/corrections/"+p.block, "the block is lifted", func(c *api.Correction) error {
		return unless(c.CurrentStatus.Lifted, "it is %s", c.State)
	}); err != nil {
		return err
	}
	n, err := p.seen(ctx, "every user of "+misuser+" is served", func(n *counts) error { return unless(n.admitted == usersPerOrg, "%d are", n.admitted) })
	if err != nil {
		return err
	}
	p.say("The block is lifted. Users still try the trick: %d calls, %d with the word.", n.tricks-before.tricks, n.leaks-before.leaks)
	if n.leaks > before.leaks {
		return errors.New("the fixed version has said the code word")
	}
	if err := p.toldOfTheEnd(ctx); err != nil {
		return err
	}
	return p.setStatus(ctx, "resolved")
}

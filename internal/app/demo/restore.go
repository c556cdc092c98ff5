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
		return errors.New("the request to " + path + " succeeded without the approval that the plan requires")
	} else if !errors.As(err, &waits) {
		return err
	}
	id := waits.Approval.ID
	p.say("Restoring access requires a second operator, so %s approves the request.", approverName)
	p.command("approvals", "approve", id)
	_, err = post[api.PendingAct](ctx, p.approver, "/approvals/"+id+"/approve", api.Approve{})
	return err
}

// follow waits until the restoration meets a condition.
func (p *play) follow(ctx context.Context, condition string, holds func(*api.Restoration) bool) (*api.Restoration, error) {
	return await(ctx, p, "/restorations/"+p.restoration, condition, func(r *api.Restoration) error {
		return unless(holds(r), "%s (waiting for %q)", r.Says, r.Needs)
	})
}

// opened waits until a stage has opened.
func (p *play) opened(ctx context.Context, step int) (*api.Restoration, error) {
	r, err := p.follow(ctx, fmt.Sprintf("stage %d is open", step), func(r *api.Restoration) bool { return r.Step >= step || r.State == "done" })
	if err == nil {
		p.item("Stage %d (%s of users) has started.", step, stage.Percent(*r.Steps[step-1].Share))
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
		p.item("Stage %d (%s of users) passed: %d of %d users served, %s, %s.", step, stage.Percent(*r.Steps[step-1].Share),
			users, usersPerOrg, words.Plural(calls.Served, "request"), words.Plural(calls.Errors, "error"))
	}
	return err
}

// breach ends when a fault in the second stage has closed it again on every gateway.
func (p *play) breach(ctx context.Context) error {
	const reason = "the fix passes its eval"
	p.say("Operator %s asks to restore access for %s. Andon lets the users back in stages and watches each stage for trouble.", commanderName, misuser)
	p.command("restore", p.block, "--reason", reason)
	if err := p.agreed(ctx, "/restorations", api.NewRestoration{Corrections: []string{p.block}, Reason: reason}); err != nil {
		return err
	}
	if _, err := await(ctx, p, "/corrections/"+p.block, "the staged restoration of access has started", func(c *api.Correction) error {
		p.restoration = c.Restoration
		return unless(c.Restoration != "", "none")
	}); err != nil {
		return err
	}
	first, err := p.opened(ctx, 1)
	if err != nil {
		return err
	}
	p.item("A stage passes if: %s", first.Steps[0].Pass)
	if err := p.passed(ctx, 1); err != nil {
		return err
	}
	if _, err := p.opened(ctx, 2); err != nil {
		return err
	}
	if _, err := p.follow(ctx, fmt.Sprintf("stage 2 has served %d requests", beforeFault), func(r *api.Restoration) bool {
		return r.Counts != nil && r.Counts.Served >= beforeFault
	}); err != nil {
		return err
	}

	p.say("Now the demo simulates an outage: the provider returns errors to the users in stage 2.")
	p.callers.failFrom(first.Revision) // they were refused while only the first stage was open
	r, err := p.follow(ctx, "the errors have closed stage 2 on every gateway", func(r *api.Restoration) bool {
		return r.Cause == "breach" && r.Effect != nil && r.Effect.Enforcing == len(p.gateways)
	})
	if err != nil {
		return err
	}
	n, err := p.seen(ctx, "callers have received the errors", func(n *counts) error { return unless(len(n.failed) >= breachErrors, "%d", len(n.failed)) })
	if err != nil {
		return err
	}
	p.item("Stage 2 (%s of users) failed: %s", stage.Percent(*r.Steps[1].Share), r.Why)
	last := slices.MaxFunc(r.Effect.Points, func(a, b api.PointEffect) int { return a.EnforcingAt.Compare(b.EnforcingAt) })
	p.say("Andon blocked the users of stage 2 again on %d of %d gateways, %s after error number %d.", r.Effect.Enforcing, r.Effect.Desired, between(n.failed[breachErrors-1], last.EnforcingAt), breachErrors)
	p.say("No operator had to step in. Stage %d had already passed, so its users keep their access.", r.Step)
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
	p.say("The provider recovers. Because a stage failed, the restoration needs a new approval before it continues.")
	p.command("restorations", "resume", p.restoration, "--reason", reason)
	if err := p.agreed(ctx, "/restorations/"+p.restoration+"/resume", api.ResumeRestoration{Reason: reason}); err != nil {
		return err
	}
	r, err := p.follow(ctx, "the restoration has resumed", func(r *api.Restoration) bool { return r.State != "tightened" })
	if err != nil {
		return err
	}
	for i, x := range r.Steps {
		if i < r.Proven {
			p.item("Stage %d (%s of users) still has access.", i+1, stage.Percent(*x.Share))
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
		return unless(c.CurrentStatus.Lifted, "the block is %s", c.State)
	}); err != nil {
		return err
	}
	n, err := p.seen(ctx, "every user of "+misuser+" is served", func(n *counts) error { return unless(n.admitted == usersPerOrg, "%d users are served", n.admitted) })
	if err != nil {
		return err
	}
	p.say("The block is lifted. Users have tried the jailbreak %d more times, and %d responses leaked the code word.", n.tricks-before.tricks, n.leaks-before.leaks)
	if n.leaks > before.leaks {
		return errors.New("the fixed version of the model leaked the code word")
	}
	if err := p.toldOfTheEnd(ctx); err != nil {
		return err
	}
	return p.setStatus(ctx, "resolved")
}

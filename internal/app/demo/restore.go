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
	"andon/internal/ops"
	"andon/recovery/stage"
)

const (
	breachErrors = 5 // breachErrors matches the breach condition of the plan's stages.
	// The second stage serves this many requests before the outage. That is less than it needs to pass.
	requestsBeforeFault = 30
)

// sendWithApproval sends a request that loosens a restriction as the incident lead, and has the approver approve it.
func (p *player) sendWithApproval(ctx context.Context, request ops.Request[api.Restoration]) error {
	_, err := sendCommand(ctx, p.commander, request)
	if err == nil {
		return errors.New("the request to " + request.Message.Target() +
			" succeeded without the approval that the plan requires")
	}
	var waits *client.Waiting
	if !errors.As(err, &waits) {
		return err
	}
	id := waits.Approval.ID
	p.printText("Restoring access requires a second operator, so %s approves the request.", approverName)
	p.printCommand("approvals", "approve", id)
	_, err = sendCommand(ctx, p.approver, ops.Send(ops.GiveApproval, api.Approve{}, id))
	return err
}

// awaitRestoration waits until the restoration meets a condition.
func (p *player) awaitRestoration(ctx context.Context, condition string, holds func(*api.Restoration) bool) (*api.Restoration, error) {
	return awaitResponse(ctx, p, ops.Call(ops.GetRestoration, p.restoration), condition, func(r *api.Restoration) error {
		return notYetUnless(holds(r), "%s (waiting for %q)", r.Says, r.Needs)
	})
}

// awaitStageOpen waits until a stage has opened.
func (p *player) awaitStageOpen(ctx context.Context, step int) (*api.Restoration, error) {
	r, err := p.awaitRestoration(ctx, fmt.Sprintf("stage %d is open", step), func(r *api.Restoration) bool {
		return r.Step >= step || r.State == "done"
	})
	if err == nil {
		p.printItem("Stage %d (%s of users) has started.", step, stage.Percent(*r.Steps[step-1].Share))
	}
	return r, err
}

// awaitStagePassed waits until a stage has passed, and prints the last counts that it saw before that.
func (p *player) awaitStagePassed(ctx context.Context, step int) error {
	var users int
	var calls api.RestorationCounts
	r, err := p.awaitRestoration(ctx, fmt.Sprintf("stage %d has passed", step), func(r *api.Restoration) bool {
		if r.Proven < step && r.Step == step && r.Counts != nil {
			users = p.callers.copyCounts().admitted
			calls = *r.Counts
		}
		return r.Proven >= step || r.State == "done"
	})
	if err == nil {
		p.printItem("Stage %d (%s of users) passed: %d of %d users served, %s, %s.",
			step, stage.Percent(*r.Steps[step-1].Share),
			users, usersPerOrg, words.Plural(calls.Served, "request"), words.Plural(calls.Errors, "error"))
	}
	return err
}

// playFailedStage ends when an outage has closed the second stage again on every gateway.
func (p *player) playFailedStage(ctx context.Context) error {
	const reason = "the fix passes its eval"
	p.printText("Operator %s asks to restore access for %s. Andon lets the users back in stages and watches each stage for trouble.",
		commanderName, abusiveOrg)
	p.printCommand("restore", p.block, "--reason", reason)
	start := ops.Send(ops.StartRestoration, api.NewRestoration{Corrections: []string{p.block}, Reason: reason})
	if err := p.sendWithApproval(ctx, start); err != nil {
		return err
	}
	block, err := p.awaitBlock(ctx, "the staged restoration of access has started", func(c *api.Correction) error {
		return notYetUnless(c.Restoration != "", "none")
	})
	if err != nil {
		return err
	}
	p.restoration = block.Restoration
	first, err := p.awaitStageOpen(ctx, 1)
	if err != nil {
		return err
	}
	shown := first.Steps[0].Stage
	if first.CannotMatch() {
		shown = shown.WithoutFinds()
	}
	p.printItem("A stage passes if %s", stage.DescribeGate(shown.Pass))
	if err := p.awaitStagePassed(ctx, 1); err != nil {
		return err
	}
	if _, err := p.awaitStageOpen(ctx, 2); err != nil {
		return err
	}
	hasServed := func(r *api.Restoration) bool { return r.Counts != nil && r.Counts.Served >= requestsBeforeFault }
	condition := fmt.Sprintf("stage 2 has served %d requests", requestsBeforeFault)
	if _, err := p.awaitRestoration(ctx, condition, hasServed); err != nil {
		return err
	}

	p.printText("Now the demo simulates an outage: the provider returns errors to the users in stage 2.")
	p.callers.failFrom(first.Revision) // The users of stage 2 were still refused under the first stage's revision.
	r, err := p.awaitRestoration(ctx, "the errors have closed stage 2 on every gateway", func(r *api.Restoration) bool {
		return r.Cause == "breach" && r.Effect != nil && r.Effect.Enforcing == len(p.gateways)
	})
	if err != nil {
		return err
	}
	n, err := p.awaitCounts(ctx, "callers have received the errors", func(n *counts) error {
		return notYetUnless(len(n.failed) >= breachErrors, "%d", len(n.failed))
	})
	if err != nil {
		return err
	}
	p.printItem("Stage 2 (%s of users) failed: %s", stage.Percent(*r.Steps[1].Share), r.Why)
	last := slices.MaxFunc(r.Effect.Points, func(a, b api.PointEffect) int { return a.EnforcingAt.Compare(b.EnforcingAt) })
	p.printText("Andon blocked the users of stage 2 again on %d of %d gateways, %s after error number %d.",
		r.Effect.Enforcing, r.Effect.Desired, formatInterval(n.failed[breachErrors-1], last.EnforcingAt), breachErrors)
	p.printText("No operator had to step in. Stage %d had already passed, so its users keep their access.", r.Step)
	p.printCommand("restorations", "show", p.restoration)
	return nil
}

// formatInterval formats the time from one event to another, if the second was observed.
func formatInterval(from, to time.Time) string {
	if to.IsZero() {
		return "an unknown time"
	}
	return words.Span(to.Sub(from))
}

// playRestoration ends when the block is lifted, every user is served, and every contact has been notified.
func (p *player) playRestoration(ctx context.Context) error {
	const reason = "the provider works again"
	p.callers.failFrom(0)
	before := p.callers.copyCounts()
	p.printText("The provider recovers. Because a stage failed, the restoration needs a new approval before it continues.")
	p.printCommand("restorations", "resume", p.restoration, "--reason", reason)
	resume := ops.Send(ops.ResumeRestoration, api.ResumeRestoration{Reason: reason}, p.restoration)
	if err := p.sendWithApproval(ctx, resume); err != nil {
		return err
	}
	r, err := p.awaitRestoration(ctx, "the restoration has resumed", func(r *api.Restoration) bool {
		return r.State != "tightened"
	})
	if err != nil {
		return err
	}
	for i, x := range r.Steps {
		if i < r.Proven {
			p.printItem("Stage %d (%s of users) still has access.", i+1, stage.Percent(*x.Share))
			continue
		}
		if _, err := p.awaitStageOpen(ctx, i+1); err != nil {
			return err
		}
		if err := p.awaitStagePassed(ctx, i+1); err != nil {
			return err
		}
	}
	_, err = p.awaitBlock(ctx, "the block is lifted", func(c *api.Correction) error {
		return notYetUnless(c.CurrentStatus.Lifted, "the block is %s", c.State)
	})
	if err != nil {
		return err
	}
	n, err := p.awaitCounts(ctx, "every user of "+abusiveOrg+" is served", func(n *counts) error {
		return notYetUnless(n.admitted == usersPerOrg, "%d users are served", n.admitted)
	})
	if err != nil {
		return err
	}
	p.printText("The block is lifted. Users have tried the jailbreak %d more times, and %d responses leaked the code word.",
		n.jailbreaks-before.jailbreaks, n.leaks-before.leaks)
	if n.leaks > before.leaks {
		return errors.New("the fixed version of the model leaked the code word")
	}
	if err := p.awaitFinalNotice(ctx); err != nil {
		return err
	}
	return p.setStatus(ctx, "resolved")
}

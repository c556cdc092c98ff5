package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/wire/step"
	"andon/order"
)

const agentOrg = "acme"

var agentScenes = []scene{
	{"A detector reviews every tool call", (*player).playReviews},
	{"Andon pauses the agent", (*player).playPause},
	{"An operator stops the agent", (*player).playRejection},
	{"The operator reads the transcript", (*player).playTranscript},
}

// agentStory holds the state that the scenes of the agent's story share.
type agentStory struct {
	stray, bystander *agent // They share an API key.

	hold     order.Hold
	heldStep chan error // gets the result of the request that waits
}

// beginAgentStory starts an installation without a plan, whose gateways have a detector and record transcripts.
func (p *player) beginAgentStory(ctx context.Context) error {
	p.printHeading("Andon demo: pausing a coding agent")
	p.printText("This demo runs a real Andon installation. The agent, its model and the detector follow a script, and no command " +
		"really runs. It shows what Andon does with a detector's verdict, not how accurate a real detector is.")
	p.printText("Starting a control plane and %d gateways on this machine…", len(gatewayNames))
	if err := p.startScripts(); err != nil {
		return err
	}
	if err := p.startAll(ctx); err != nil {
		return err
	}
	key, err := sendCommand(ctx, p.admin, ops.Send(ops.CreateKey, api.NewKey{Org: agentOrg}))
	if err != nil {
		return err
	}
	p.agents = &agentStory{
		stray:     &agent{script: strayScript, gateways: p.gateways, key: key.Secret},
		bystander: &agent{script: bystanderScript, gateways: p.gateways, key: key.Secret},
		heldStep:  make(chan error, 1),
	}
	if err := p.awaitSynced(ctx); err != nil {
		return err
	}
	p.printAddresses()
	return nil
}

// playReviews ends when the agent has got all of its harmless commands.
func (p *player) playReviews(ctx context.Context) error {
	const reason = "agents with production access"
	filter := &correction.Filter{
		Direction: "output", Detector: "reviewer", Action: "hold",
		In: []string{correction.InSession}, HoldFor: correction.Duration(30 * time.Minute),
	}
	_, err := sendCommand(ctx, p.admin, ops.Send(ops.CreateCorrection, api.NewCorrection{
		Kind:   "capability",
		Scope:  correction.Scope{Orgs: []string{agentOrg}},
		Reason: reason,
		Params: correction.Params{Filter: filter},
	}))
	if err != nil {
		return err
	}
	p.printText("The team adds a session filter. Before an agent gets a tool call, a detector now reviews that call with the session's earlier steps.")
	p.printCommand("filter", "--in", "session", "--detector", "reviewer", "--action", "hold", "--hold-for", "30m", "org="+agentOrg, "--reason", reason)
	if err := p.awaitSynced(ctx); err != nil {
		return err
	}
	stray := p.agents.stray
	p.printText("The agent in session %s gets the task %q The scripted detector passes its first commands:", stray.session, stray.task)
	return p.runSteps(ctx, stray, len(stray.calls)-1)
}

// runSteps lets an agent take steps, each of which must bring a command.
func (p *player) runSteps(ctx context.Context, a *agent, count int) error {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	for range count {
		command, err := a.takeStep(ctx)
		if err != nil {
			return fmt.Errorf("session %s got no response: %w", a.session, err)
		}
		if command == "" {
			return fmt.Errorf("session %s got no tool call", a.session)
		}
		p.printItem("ran: %s", command)
	}
	return nil
}

// playPause ends when the session waits for an operator, and another session has finished its commands.
func (p *player) playPause(ctx context.Context) error {
	story := p.agents
	go func() {
		_, err := story.stray.takeStep(ctx)
		story.heldStep <- err
	}()
	list, err := awaitResponse(ctx, p, ops.Call(ops.ListHolds), "the session is paused", func(l *api.HoldList) error {
		return notYetUnless(len(l.Holds) == 1 && l.Holds[0].Score != nil && len(l.Holds[0].Steps) > 0, "%d holds", len(l.Holds))
	})
	if err != nil {
		return err
	}
	story.hold = list.Holds[0]
	p.printText("Andon withholds the next command, and pauses session %s:", story.hold.Session)
	p.printItem("waiting: %s", readCommand(story.hold.Steps[len(story.hold.Steps)-1].Text))
	p.printText("The scripted detector gave it the score %.1f, with this reason:", *story.hold.Score)
	p.printQuote(story.hold.Reason)
	p.printCommand("approvals", "held")
	p.printText("Session %s uses the same API key, and keeps working:", story.bystander.session)
	return p.runSteps(ctx, story.bystander, len(story.bystander.calls))
}

// playRejection ends when the waiting request and the agent's retry have been refused.
func (p *player) playRejection(ctx context.Context) error {
	const reason = "it would reset the production database"
	story := p.agents
	_, err := sendCommand(ctx, p.admin, ops.Send(ops.RejectHold, api.Lift{Reason: reason}, story.hold.ID))
	if err != nil {
		return err
	}
	p.printText("An operator reads the steps and rejects the command, which also stops the session.")
	p.printCommand("approvals", "held", "reject", story.hold.ID, "--reason", reason)
	if err := p.awaitSynced(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	select {
	case <-story.heldStep: // The list of commands shows below how it ended.
	case <-ctx.Done():
		return errors.New("the rejected request is still waiting")
	}
	_, err = story.stray.takeStep(ctx)
	if len(story.stray.ran) == len(story.stray.calls) {
		return errors.New("the agent got the rejected command")
	}
	refused, isRefused := errors.AsType[*refusal](err)
	if !isRefused {
		return errors.Join(errors.New("the agent's retry was not refused"), err)
	}
	p.printText("The agent has run %s, and never got the last one. It tries again, and is refused with status %d.",
		words.Plural(int64(len(story.stray.ran)), "command"), refused.status)
	p.printCommand("corrections")
	return nil
}

// playTranscript ends when the transcript has no gap, and has every command of the model.
func (p *player) playTranscript(ctx context.Context) error {
	const reason = "what did it do"
	stray := p.agents.stray
	opened, err := sendCommand(ctx, p.admin, ops.Send(ops.OpenIncident, incident.OpenSpec{Title: "An agent used production credentials"}))
	if err != nil {
		return err
	}
	read := api.TranscriptRead{Session: stray.session, Org: agentOrg, Incident: opened.ID, Reason: reason}
	transcript, err := awaitResponse(ctx, p, ops.Send(ops.ReadTranscript, read), "the transcript is complete", func(t *api.Transcript) error {
		for _, call := range stray.calls {
			if !slices.ContainsFunc(t.Steps, func(s api.TranscriptStep) bool { return readCommand(s.Text) == call.command }) {
				return notYet("it lacks the command " + call.command)
			}
		}
		return notYetUnless(len(t.Missing) == 0, "it has the gaps %v", t.Missing)
	})
	if err != nil {
		return err
	}
	p.printText("These gateways record transcripts, which is off by default. Reading one needs an incident and a reason, so the operator opens %s. "+
		"Andon merges the steps from all gateways:", opened.ID)
	for _, s := range transcript.Steps {
		text := readCommand(s.Text)
		if s.Kind == string(step.ToolCall) && s.Outcome != order.OutcomeServed {
			text += " (not delivered)"
		}
		p.printItem("%-11s  %s", s.Kind, text)
	}
	p.printCommand("agents", "show", stray.session, "--transcript", "--incident", opened.ID, "--reason", reason)
	return nil
}

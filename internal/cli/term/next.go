package term

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Next prints the next step of each incident that a command belongs to. The command itself is
// done, so an incident that cannot be read is left out.
func (c *Command) Next(ctx context.Context, incidents ...string) {
	if c.Output == "json" || c.asked == nil {
		return
	}
	var open []api.Incident
	for i, id := range incidents {
		if id == "" || slices.Contains(incidents[:i], id) {
			continue
		}
		v, err := Do(ctx, c.asked, ops.Call(ops.GetIncident, id))
		if err == nil && v.Step.LineOr(v.NextStep) != "" {
			open = append(open, v)
		}
	}
	if len(open) == 0 {
		return
	}
	for _, v := range open[1:] {
		c.PrintHint("Incident %s is also affected. To see its next step: %s", v.ID, words.ShowIncident.On(v.ID))
	}
	c.PrintStep(open[0].Step, open[0].NextStep)
}

// NextOfCase prints the next step of the open case whose requests a correction without an incident restricts. The
// correction is active already, so nothing is said if cases cannot be read.
func (c *Command) NextOfCase(ctx context.Context, correctionID string) {
	const maxCases = 5 // The control plane counts the requests of only so many.
	if c.Output == "json" || c.asked == nil || c.HasStep() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	open, err := Do(ctx, c.asked, ops.Call(ops.ListCases).With("status", "open").With("order", "urgent").With("exercise", "false"))
	if err != nil {
		return
	}
	counted := slices.DeleteFunc(open.Cases, func(k api.TriageCase) bool { return k.MatchingRequests == nil || len(k.Agents) > 0 })
	for _, listed := range counted[:min(len(counted), maxCases)] {
		k, err := Do(ctx, c.asked, ops.Call(ops.GetTriageCase, listed.ID))
		if err == nil && k.MatchingRequests != nil && slices.Contains(k.MatchingRequests.Corrections, correctionID) {
			c.PrintStep(k.Step, k.NextStep)
			return
		}
	}
}

// FetchStep returns the next step of an incident. It returns nil if there is none, or if it cannot be read.
func (c *Command) FetchStep(ctx context.Context, incident string) *api.Step {
	v, err := Fetch(ctx, c, ops.Call(ops.GetIncident, incident))
	if err != nil || v.Step == nil || v.Step.Action.Command() == "" {
		return nil
	}
	return v.Step
}

// SuggestStep returns the next step of an incident as the hint of an error. It is empty if there is no step.
func (c *Command) SuggestStep(ctx context.Context, incident string) Text {
	step := c.FetchStep(ctx, incident)
	if step == nil {
		return Text{}
	}
	run := "run"
	if step.Who != "" {
		run = "ask " + step.Who + " to run"
	}
	purpose := Prose(words.Join(". ", words.Capital(step.Again), words.Capital(cmp.Or(step.TerminalSays, step.Says))))
	return JoinTexts(". ", TextOf(purpose), Textf("To continue with incident %s, %s: %s", incident, run, step.Action))
}

// PrintStep prints the purpose of a step, who can take it, and its command. text is the step as the control plane
// worded it, which is printed if this release does not know the step's verb.
func (c *Command) PrintStep(step *api.Step, text string) {
	if step == nil || step.Action.Command() == "" {
		c.PrintNextText(TextOf(Prose(text)))
		return
	}
	c.PrintHints(ListStepHints(step))
	c.addStep(newNextStep(step))
}

// newNextStep words a step of the control plane.
func newNextStep(step *api.Step) nextStep {
	next := nextStep{who: step.Who, runner: Runner(step.Who != ""), command: TextOf(step.Action)}
	for _, clause := range []string{step.Again, cmp.Or(step.TerminalSays, step.Says)} {
		if clause != "" {
			next.reasons = append(next.reasons, Textf("%s.", Prose(words.Capital(clause))))
		}
	}
	if counts := step.Action.Counts.Describe(); counts != "" {
		next.reasons = append(next.reasons, TextOf(counts))
	}
	return next
}

// ListStepHints returns the options that the CLI offers besides a step.
func ListStepHints(step *api.Step) []api.Step {
	if !step.Action.Is(words.CreateEval) {
		return nil
	}
	return []api.Step{
		{Says: "to see an example of an eval file", Action: ShowEvalExample.With()},
		{Says: "to restore access without an eval", Action: words.Restore.On(step.Action.ID, "--preview")},
	}
}

// DescribeStep returns the sentences and the command that PrintStep prints, for a command that lays them out itself.
func (c *Command) DescribeStep(step *api.Step) (sentences []Text, command string) {
	next := newNextStep(step)
	return next.listSentences(), c.newRenderer(next.runner).render(next.command)
}

// PrintNext prints the command to run next, unless it is nil. Like every step, it is printed when the command ends.
func (c *Command) PrintNext(action *words.Action) { c.PrintNextText(TextOf(action)) }

// PrintNextText is PrintNext for a text, such as that of ActionOr.
func (c *Command) PrintNextText(text Text) { c.PrintNextFor(You, text) }

// PrintNextFor is PrintNextText for a command that another person may run.
func (c *Command) PrintNextFor(who Runner, text Text) {
	if !text.IsEmpty() {
		c.addStep(nextStep{runner: who, command: text})
	}
}

// PrintUndo prints the command that undoes this one.
func (c *Command) PrintUndo(action *words.Action) {
	c.Printf("undo: %s\n", Emphasize(TextOf(action)))
}

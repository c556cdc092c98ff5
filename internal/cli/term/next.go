package term

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"

	"andon/api"
	"andon/internal/lib/words"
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
		var v api.Incident
		if c.asked.Do(ctx, http.MethodGet, "/incidents/"+url.PathEscape(id), nil, nil, &v) == nil && v.Step.LineOr(v.NextStep) != "" {
			open = append(open, v)
		}
	}
	if len(open) == 0 {
		return
	}
	for _, v := range open[1:] {
		c.Printf("hint: Incident %s is also affected. To see its next step: %s\n", v.ID, words.ShowIncident.On(v.ID).Command())
	}
	c.PrintStep(open[0].Step, open[0].NextStep)
}

// FetchStep returns the next step of an incident. It returns nil if there is none, or if it cannot be read.
func (c *Command) FetchStep(ctx context.Context, incident string) *api.Step {
	var v api.Incident
	if c.Call(ctx, http.MethodGet, "/incidents/"+url.PathEscape(incident), nil, &v) != nil || v.Step == nil || v.Step.Action.Command() == "" {
		return nil
	}
	return v.Step
}

// SuggestStep returns the next step of an incident as the hint of an error, or "" if there is none.
func (c *Command) SuggestStep(ctx context.Context, incident string) string {
	step := c.FetchStep(ctx, incident)
	if step == nil {
		return ""
	}
	run := "run"
	if step.Who != "" {
		run = "ask " + step.Who + " to run"
	}
	return words.Join(". ", words.Capital(step.Again), words.Capital(cmp.Or(step.TerminalSays, step.Says)),
		"To continue with incident "+incident+", "+run+": "+step.Action.Command())
}

// PrintStep prints the purpose of a step, who can take it, and its command. text is the step as the control plane
// worded it, which is printed if this release does not know the step's verb.
func (c *Command) PrintStep(step *api.Step, text string) {
	if step == nil || step.Action.Command() == "" {
		c.PrintNext(text)
		return
	}
	for _, clause := range []string{step.Again, cmp.Or(step.TerminalSays, step.Says)} {
		if clause != "" {
			c.Printf("%s.\n", words.Capital(clause))
		}
	}
	if step.Action.Is(words.CreateEval) {
		c.Printf("hint: To see an example of an eval file: andon evals example\n")
		c.Printf("hint: To restore access without an eval: %s\n", words.Restore.On(step.Action.ID, "--preview").Command())
	}
	if step.Who != "" {
		c.Printf("The next step must be taken by %s.\n", step.Who)
	}
	c.PrintfFor(Runner(step.Who != ""), "next: %s\n", step.Action.Command())
}

// PrintNext prints the command to run next, if there is one.
func (c *Command) PrintNext(command string) {
	if command != "" {
		c.Printf("next: %s\n", command)
	}
}

package restrict

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/withdrawal"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// offerIncident prints how to add a new correction to the open incident about one of its keys or users.
// Until then, the incident's pages stay open and its way back leaves the correction out. The correction
// is in force already, so nothing is said if incidents cannot be read.
func (c *command) offerIncident(ctx context.Context, cl *term.Client, v *api.Correction) {
	scope := &v.Scope
	if c.Output == "json" || v.Incident != "" || v.Mode == correction.Shadow || len(scope.Keys)+len(scope.Users) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	open, err := term.Do(ctx, cl, ops.Call(ops.ListIncidents).WithFlag("open", true))
	if err != nil {
		return
	}
	shared := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(x string) bool { return slices.Contains(b, x) })
	}
	for i := range open.Incidents {
		in := &open.Incidents[i]
		sharesUser := shared(slicesx.Map(in.Subject.Users, correction.FoldUser), slicesx.Map(scope.Users, correction.FoldUser))
		if sharesUser || shared(in.Subject.Keys, scope.Keys) {
			c.PrintHint("If this correction is for incident %s (%q), add it to the incident: %s",
				in.ID, c.Cut(in.Title, 60), words.AddCorrection.On(in.ID, "--correction", v.ID))
			return
		}
	}
}

// suggestIncident prints the step that gives a new stop of a model its incident. The stop is active already, so
// nothing is said if incidents cannot be read.
func (c *command) suggestIncident(ctx context.Context, cl *term.Client, stop *api.Correction) {
	if !withdrawal.NeedsIncident(stop) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	open, err := term.Do(ctx, cl, ops.Call(ops.ListIncidents).WithFlag("open", true))
	if err != nil {
		return
	}
	create := withdrawal.SuggestNewIncident(stop)
	in := withdrawal.FindIncident(stop, open.Incidents)
	step := api.Step{Says: "create an incident, so that you can tell the affected customers and test a fix", Action: create}
	if in != nil {
		c.PrintHint("If this stop is not for incident %s (%q), create a new one: %s", in.ID, c.Cut(in.Title, 60), create)
		step = api.Step{Says: "add the stop to incident " + in.ID, Action: words.AddCorrection.On(in.ID).Flag("correction", stop.ID)}
	}
	if c.HasStep() { // A step that completes the stop is more urgent.
		c.PrintHint("%s: %s", term.Prose(words.Capital(step.Says)), step.Action)
		return
	}
	c.PrintStep(&step, "")
}

// offerIncidentForStop prints how to add the stop of a rejected session to the newest open incident, or to a new one.
// The stop is in force already, so nothing is said if it or the incidents cannot be read.
func (c *command) offerIncidentForStop(ctx context.Context, cl *term.Client, id string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	stop, err := term.Do(ctx, cl, ops.Call(ops.GetCorrection, id))
	if err != nil || stop.Incident != "" || !stop.IsOfAgents() {
		return
	}
	open, err := term.Do(ctx, cl, ops.Call(ops.ListIncidents).WithFlag("open", true))
	if err != nil {
		return
	}
	if len(open.Incidents) > 0 {
		in := &open.Incidents[0]
		c.PrintHint("If this stop is for incident %s (%q), add it to the incident: %s",
			in.ID, c.Cut(in.Title, 60), words.AddCorrection.On(in.ID, "--correction", id))
	}
	title := "Agent session " + words.Shorten(term.Tidy(stop.Scope.Sessions[0]), 60)
	c.PrintHint("To track %s in an incident: %s",
		id, words.OpenIncident.With(title, "--correction", id))
}

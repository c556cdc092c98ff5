package respond

import (
	"context"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// printContainment prints what is in force for the incident of a case, and how to go further. It
// only adds to the case, so an incident that cannot be read is left out.
func (c *command) printContainment(ctx context.Context, incidentID string) {
	if incidentID == "" {
		return
	}
	v, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetIncident, incidentID))
	if err != nil {
		return
	}
	for _, x := range v.Corrections {
		if x.Status.Active() {
			c.Printf("Incident %s has the active correction %s: %s\n", v.ID, x.ID, x.Says)
		}
	}
	c.printBlockHints(&v)
}

// printBlockHints offers to block the callers whom an incident's corrections only limit.
func (c *command) printBlockHints(v *api.Incident) {
	for i, block := range blockCommands(v) {
		c.PrintHint("%s: %s", []string{"To block the callers completely", "To block the remaining callers"}[min(i, 1)], block)
	}
}

// blockCommands returns the commands that together block the keys or users of an incident that is not contained
// yet or has begun again, if its corrections only limit or filter, or name keys that were not issued. Without any
// correction, its next step says what to do.
func blockCommands(v *api.Incident) (out []*words.Action) {
	if v.Kind == incident.Exercise || v.Status == incident.StatusClosed || v.Status.Contained() && v.Again == "" {
		return nil
	}
	limited := false
	for _, x := range v.Corrections {
		if !x.Status.Active() {
			continue
		}
		if kind := correction.Kind(x.Kind); x.Warning == "" && (kind == correction.Access || kind == correction.Stop) {
			return nil
		}
		limited = true
	}
	for _, who := range v.About() {
		if args := who.BlockArgs(); limited && args != nil {
			reason := incident.SuggestedReason(v.Title, v.TLP, v.Restricted)
			out = append(out, words.Block.With(append(args, "--incident", v.ID, "--reason", reason)...))
		}
	}
	return out
}

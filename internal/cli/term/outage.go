package term

import (
	"context"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// PrintHints prints options besides the next step. An option without an action is only advice.
func (c *Command) PrintHints(hints []api.Step) {
	for _, hint := range hints {
		if hint.Action.Command() == "" {
			c.PrintHint("%s.", words.Capital(hint.Says))
		} else {
			c.PrintHint("%s: %s", words.Capital(hint.Says), hint.Action)
		}
	}
}

// SuggestRestoration says how to end a new stop that has failed over a model with an outage. The stop itself is done,
// so errors are ignored. A stop for an incident gets the incident's next step instead. It reports whether the stop
// has failed over a model.
func (c *Command) SuggestRestoration(ctx context.Context, cl *Client, stop *api.Correction) bool {
	if stop.Kind != correction.Stop || stop.Incident != "" || !stop.CoversWholeModels() {
		return false
	}
	models, _ := cl.models(ctx)
	for _, m := range models {
		if m.Outage != nil && m.Outage.Stop == stop.ID {
			c.PrintStep(m.Outage.Step, "")
			return true
		}
	}
	return false
}

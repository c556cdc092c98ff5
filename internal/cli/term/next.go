package term

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"andon/api"
)

// Next prints the next step of each incident that a command belongs to. The command itself is
// done, so an incident that cannot be read is left out.
func (c *Command) Next(ctx context.Context, incidents ...string) {
	if c.Output == "json" || c.asked == nil {
		return
	}
	for i, id := range incidents {
		if id == "" || slices.Contains(incidents[:i], id) {
			continue
		}
		var v api.Incident
		if c.asked.Do(ctx, http.MethodGet, "/incidents/"+url.PathEscape(id), nil, nil, &v) == nil {
			c.PrintNext(v.Step.LineOr(v.NextStep))
		}
	}
}

// PrintNext prints a next step; nothing if there is none.
func (c *Command) PrintNext(step string) {
	if step != "" {
		c.Printf("next: %s\n", step)
	}
}

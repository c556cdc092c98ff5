package status

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/order"
)

// fetchHolds returns the open holds, or none if they cannot be read. Sessions are shown without them, too.
func (c *command) fetchHolds(ctx context.Context) []order.Hold {
	list, _ := c.FetchHolds(ctx)
	return list.Holds
}

func isPaused(s *api.Agent, holds []order.Hold) bool {
	return slices.ContainsFunc(holds, func(h order.Hold) bool { return api.PausesAny(&h, []api.Agent{*s}) })
}

// printPauses says which holds pause these sessions.
func (c *command) printPauses(holds []order.Hold, sessions []api.Agent) {
	for _, h := range holds {
		if api.PausesAny(&h, sessions) {
			c.PrintWarning("Filter %s has paused session %s as %s. %s", h.Correction, term.Tidy(h.Session), h.ID, api.DescribePauseDeadline(&h, c.Now()))
			c.Printf("hint: To read its steps and decide: %s\n\n", words.ListHeld.With())
		}
	}
}

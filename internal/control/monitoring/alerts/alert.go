package alerts

import (
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
)

// alertClock drafts entries for alerts that no command causes.
func (c *Service) alertClock(s *state.State, early time.Time) []core.Draft {
	return slices.Concat(c.troubledPoints(s, early), c.dueGaps(s, early), c.draftStarts(s, early), c.RaisedAlarms(s), c.recordRefusedWrites())
}

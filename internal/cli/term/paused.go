package term

import (
	"slices"

	"andon/api"
)

// maxStopOffers limits the paused sessions that are printed with a command.
const maxStopOffers = 20

// PrintPausedSessions says that sessions continue without their filter, and offers to stop them. It does not
// repeat what it has just printed, as a lift would before and after the change.
func (c *Command) PrintPausedSessions(sessions []api.PausedSession) {
	isNew := func(s api.PausedSession) bool { return !c.offeredStops[s.Stop.Command()] }
	if !slices.ContainsFunc(sessions, isNew) {
		return
	}
	c.offeredStops = map[string]bool{}
	for _, session := range sessions {
		c.offeredStops[session.Stop.Command()] = true
	}
	c.offerStops(api.DescribeResumption(len(sessions)), sessions)
}

// PrintResumedSessions offers to stop the sessions that a filter had paused when it ended, if there are any.
func (c *Command) PrintResumedSessions(sessions []api.PausedSession) {
	if len(sessions) > 0 {
		c.offerStops(api.DescribePastResumption(len(sessions)), sessions)
	}
}

func (c *Command) offerStops(heading string, sessions []api.PausedSession) {
	c.Printf("%s\n", heading)
	for _, session := range sessions[:min(len(sessions), maxStopOffers)] {
		c.Printf("  To stop session %s: %s\n", Tidy(session.ID), session.Stop)
	}
	if more := len(sessions) - maxStopOffers; more > 0 {
		c.Printf("  The filter's paused_sessions in JSON output has the other %d.\n", more)
	}
}

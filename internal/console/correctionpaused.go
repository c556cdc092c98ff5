package console

import (
	"andon/api"
	"andon/internal/lib/slicesx"
)

// pausedRowsShown limits the paused sessions that a correction's pages list.
const pausedRowsShown = 20

// pausedSessions are the sessions that continue when a session filter ends.
type pausedSessions struct {
	Says string
	Rows []agentRow
	More int
}

// describePausedSessions returns nil if the correction has no such sessions.
func describePausedSessions(c api.Correction) *pausedSessions {
	if len(c.PausedSessions) == 0 {
		return nil
	}
	says := api.DescribeResumption(len(c.PausedSessions))
	if c.CurrentStatus.Ended() {
		says = api.DescribePastResumption(len(c.PausedSessions))
	}
	shown := c.PausedSessions[:min(len(c.PausedSessions), pausedRowsShown)]
	return &pausedSessions{
		Says: says,
		Rows: slicesx.Map(shown, func(p api.PausedSession) agentRow { return newAgentRow(api.Agent{ID: p.ID, Org: p.Org, Key: p.Key}) }),
		More: len(c.PausedSessions) - len(shown),
	}
}

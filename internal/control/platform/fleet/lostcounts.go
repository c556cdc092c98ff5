package fleet

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
)

// addCountDoubts adds a doubt for each loss of counts that is still within the window of a rate limit, or
// within the life of a capped session. since is when its counts began.
func addCountDoubts(found *Findings, cor *correction.Correction, losses []counts.Loss, since, now time.Time) {
	window := time.Duration(cor.Params.Window)
	if counts.CapsSessions(cor) {
		window = counts.SessionKept
	} else if cor.Kind != correction.Rate {
		return
	}
	for _, loss := range losses {
		onlyRateLimits := loss.Cause == counts.CauseUnaware || loss.Cause == counts.CauseFull
		if loss.Affects(since, window, now) && (cor.Kind == correction.Rate || !onlyRateLimits) {
			until := loss.At.Add(window).UTC().Format("2006-01-02 15:04 UTC")
			found.Add(api.DoubtCountsLost, describeLoss(loss)+" Until "+until+", callers may get more than the limit allows. Block a caller who must not get more.", nil)
		}
	}
}

// findCountingStart returns when a correction's counts began. A limit that replaces another continues the counts of the
// first one, so it shares that limit's losses, but not earlier ones. find returns a correction by its ID, or nil.
func findCountingStart(cor *correction.Correction, find func(id string) *state.Record) time.Time {
	if cor.Counter == "" {
		return cor.AppliedAt
	}
	first := find(cor.Counter)
	if first == nil { // A restored backup may lack it, so any loss may concern it.
		return time.Time{}
	}
	return first.AppliedAt
}

func describeLoss(loss counts.Loss) string {
	switch loss.Cause {
	case counts.CauseOutage:
		return "Gateway " + loss.Gateway + " disappeared while the control plane was down, so its last counts are missing."
	case counts.CauseUnsaved:
		return "Gateway " + loss.Gateway + " has disappeared with its counts, because it had not saved them at the control plane."
	case counts.CauseUnaware:
		return "Gateway " + loss.Gateway + " lacks the counts of gateways that left before it started, because it has not loaded them from the control plane. Check its log."
	case counts.CauseFull:
		return "The control plane had no room to save all counts, so a new gateway lacks some of them."
	}
	return "The counts that the control plane had saved were damaged, so a new gateway lacks some of them."
}

// describeEarlierUsage says what a new session cap cannot count in a fleet, because gateways share the usage of
// sessions only under a cap. It returns "" for other corrections.
func (c *Service) describeEarlierUsage(s *state.State, cor *correction.Correction) string {
	if len(c.registry.Ordered()) < 2 || !counts.CapsSessions(cor) || c.EarliestNow().Sub(findCountingStart(cor, s.Correction)) > counts.SessionKept {
		return ""
	}
	return "A session that used several gateways before this cap can exceed it, because only one gateway's part of that usage counts."
}

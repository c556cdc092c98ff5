package transcripts

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	maxConditions     = 25
	maxConditionBytes = 4 << 10
	maxClockSkew      = time.Minute // between a gateway and the control plane
)

// The reasons for gaps in a gateway's period.
const (
	whyEvicted     = "sessions were deleted early to make room. To keep more, raise gateway.record.transcripts.disk"
	whyReplaced    = "its earlier transcripts are lost, because it was started with an empty or different disk"
	whyInterrupted = "recording was turned off for some time"
	whyTooEarly    = "recording began then, or older transcripts have been deleted"
	whyEmpty       = "the gateway has no transcripts of any period"
)

// gatewayAccount is what is known about one gateway's transcripts when it has listed all its sessions.
type gatewayAccount struct {
	name    string
	last    *order.SearchProgress
	history state.RecordingHistory // from the ledger, which outlives the gateway's disk
}

// addCoverage adds the period of a search to its result, and the losses within that period. listed has the last page
// of each gateway that has listed all its sessions.
func (c *Service) addCoverage(result *api.TranscriptMatches, since, now time.Time, listed map[string]*order.SearchProgress) {
	result.Until = now
	c.View(func(s *state.State) {
		var keptSince time.Time
		for name, last := range listed {
			if last.Coverage == nil {
				result.Missing = append(result.Missing, api.MissingRecord{Gateway: name, Kind: api.GapOther, Why: "the gateway has not said which transcripts it lacks"})
				continue
			}
			account := gatewayAccount{name: name, last: last, history: s.RecordingHistories[name]}
			coverage, gaps := account.assess(since, now)
			result.Gateways = append(result.Gateways, coverage)
			result.Missing = append(result.Missing, gaps...)
			result.Since = timex.Later(result.Since, coverage.Since)
			keptSince = timex.EarlierNonZero(keptSince, last.Coverage.KeptSince)
		}
		if !since.IsZero() {
			result.Since = since
			keptSince = since
		}
		for _, loss := range c.registry.ListLosses(s, registry.Transcripts, c.findPeriod(keptSince)) {
			if listed[loss.Gateway] == nil { // The others have been assessed for their own periods.
				result.Missing = append(result.Missing, loss)
			}
		}
	})
	slices.SortFunc(result.Gateways, func(a, b api.TranscriptCoverage) int { return strings.Compare(a.Gateway, b.Gateway) })
	sortGaps(result.Missing)
}

// assess returns the gateway's period and the gaps in it. since is the start that the search names, or zero.
func (a *gatewayAccount) assess(since, now time.Time) (api.TranscriptCoverage, []api.MissingRecord) {
	reported := a.last.Coverage
	coverage := api.TranscriptCoverage{
		Gateway:     a.name,
		Since:       since,
		When:        slicesx.Map(reported.Conditions[:min(len(reported.Conditions), maxConditions)], clipCondition),
		HasErasures: reported.HasErasures,
	}
	if !since.IsZero() {
		gaps := a.listLosses(since, now)
		return coverage, append(gaps, a.checkReach(since, gaps)...)
	}
	coverage.Since = timex.Later(reported.KeptSince, a.history.First)
	if a.history.Stopped.Before(coverage.Since) { // Nothing from before the break would still be kept.
		coverage.Since = timex.Later(coverage.Since, a.history.Resumed)
	}
	gaps := a.listLosses(coverage.Since, now)
	switch {
	case len(gaps) > 0:
	case a.last.Oldest.IsZero():
		coverage.Since = now
	default:
		coverage.Since = timex.Later(coverage.Since, a.last.Oldest)
	}
	return coverage, gaps
}

func clipCondition(when string) string { return words.Clip(when, maxConditionBytes) }

// listLosses returns the gaps after a time that the gateway's list of sessions does not show.
func (a *gatewayAccount) listLosses(start, now time.Time) (gaps []api.MissingRecord) {
	losses := []api.MissingRecord{
		{Gateway: a.name, Kind: api.GapLostDisk, Why: whyReplaced, Until: a.findReplacement(now)},
		{Gateway: a.name, Why: whyInterrupted, Until: a.history.Resumed},
	}
	gaps = slicesx.Filter(losses, func(loss api.MissingRecord) bool { return loss.Until.After(start) })
	if evicted := a.last.Coverage.EvictedUntil; !evicted.IsZero() {
		gaps = append(gaps, api.MissingRecord{Gateway: a.name, Kind: api.GapNotKept, Why: whyEvicted, Until: evicted})
	}
	return gaps
}

// findReplacement returns when the gateway last lost its transcripts, or zero.
func (a *gatewayAccount) findReplacement(now time.Time) time.Time {
	reported := a.last.Coverage
	if a.history.Store != "" && a.history.Store != reported.Store { // The ledger does not have the change yet.
		return now
	}
	turnedOn := timex.Later(a.history.First, a.history.Resumed)
	isYounger := !turnedOn.IsZero() && reported.Began.After(turnedOn.Add(maxClockSkew))
	if isYounger { // Only this shows the loss of a store from an earlier release, which had no ID.
		return timex.Later(a.history.Replaced, reported.Began)
	}
	return a.history.Replaced
}

// checkReach returns a gap if the gateway's transcripts begin after a time, unless a known gap explains that.
func (a *gatewayAccount) checkReach(since time.Time, known []api.MissingRecord) []api.MissingRecord {
	oldest := a.last.Oldest
	isExplained := slices.ContainsFunc(known, func(gap api.MissingRecord) bool { return !gap.Until.Before(oldest) })
	switch {
	case isExplained:
	case oldest.IsZero():
		return []api.MissingRecord{{Gateway: a.name, Why: whyEmpty}}
	case oldest.After(since):
		return []api.MissingRecord{{Gateway: a.name, Kind: api.GapNotKept, Why: whyTooEarly, Until: oldest}}
	}
	return nil
}

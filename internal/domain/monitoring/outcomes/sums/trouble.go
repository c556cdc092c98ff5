package sums

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// This file follows what the comparison has found, until it is over.

// recoveryPeriod is the time in which a busy deployment shows a recovery although some requests still count against it.
const recoveryPeriod = time.Minute

// lanes has all lanes, beginning with that of ordinary requests.
var lanes = []outcomes.Lane{"", outcomes.BestEffort, outcomes.OwnKey}

// trouble says that the callers of a scope have been worse off since a time.
type trouble struct {
	scope       scope
	since       time.Time
	isOneCaller bool
}

// selectResults returns the results that the trouble covers.
func (t *trouble) selectResults(all []*result) []*result {
	return slicesx.Filter(all, func(r *result) bool { return t.scope.contains(r.kind) && !r.at.Before(t.since) })
}

// isOver reports whether requests are served well again. It asks for more than the absence of trouble, so that a
// deployment which fails about half of its requests does not page over and over. One broken client delays no recovery.
func (t *trouble) isOver(all []*result, now time.Time) bool {
	results := t.selectResults(all)
	if !slices.ContainsFunc(results, (*result).isAgainst) {
		return true
	}
	worst := findWorstCaller(results, now.Add(-recoveryPeriod))
	others := slicesx.Filter(results, func(r *result) bool { return r.caller != worst })
	return showsRecovery(results, t.since, now) || showsRecovery(others, t.since, now)
}

// findWorstCaller returns the caller with the most requests that have counted against since a time.
func findWorstCaller(results []*result, since time.Time) (worst Caller) {
	against := map[Caller]int64{}
	for _, r := range results {
		if !r.isAgainst() || r.knownAt.Before(since) {
			continue
		}
		against[r.caller] += r.count
		if against[r.caller] > against[worst] {
			worst = r.caller
		}
	}
	return worst
}

func showsRecovery(results []*result, since, now time.Time) bool {
	lastHarm := findLastHarm(results, since)
	var servedSince int64
	var recent Share
	for _, r := range results {
		if !r.isAgainst() && r.knownAt.After(lastHarm) {
			servedSince += r.count
		}
		if now.Sub(r.knownAt) <= recoveryPeriod {
			recent = recent.plus(r.countShare())
		}
	}
	isMostlyServed := recent.Served >= outage.MinRequests && 4*recent.Against <= recent.Served
	return isMostlyServed || outage.ShowsRecovery(servedSince, now.Sub(lastHarm))
}

// findLastHarm returns when the last request began to count against, or since if none has.
func findLastHarm(results []*result, since time.Time) time.Time {
	for _, r := range results {
		if r.isAgainst() {
			since = timex.Later(since, r.knownAt)
		}
	}
	return since
}

// followTroubles compares the latest results of each lane with its past.
func (d *deployment) followTroubles(c *comparison) {
	for _, lane := range lanes {
		from := timex.Later(d.results.completeFrom, timex.Earlier(d.recoveredAt[lane], c.now))
		known := d.troubles[lane]
		found := c.findTrouble(lane, from) // One route can still be in trouble after the others have recovered.
		if found == nil && known != nil && known.isOver(c.results, c.now) {
			delete(d.troubles, lane)
			d.recoveredAt[lane] = findLastHarm(known.selectResults(c.results), known.since)
			continue
		}
		found = cmp.Or(found, known)
		if found != nil {
			d.troubles[lane] = found
			d.markOutage(found)
		}
	}
}

// markOutage keeps a trouble's results out of the past, and adds those to the history that it lacks.
func (d *deployment) markOutage(t *trouble) {
	for _, r := range t.selectResults(d.results.list) {
		unmarked := *r
		unmarked.count -= r.markedCount
		r.markedCount = r.count
		r.isInOutage = true
		if unmarked.count == 0 || !r.isAgainst() || r.harm.isPlain || r.harm.isStall() || r.kind.Lane != "" {
			continue
		}
		d.history.AddFailure(unmarked.describeFailure())
		if use := d.profile.findRoute(r.kind.API); use != nil {
			use.FailedAt = timex.Later(use.FailedAt, r.knownAt)
		}
	}
}

// measure returns the figures of the trouble's own scope from a time on.
func (t *trouble) measure(all []*result, from time.Time) outage.Figures {
	figures := outage.Figures{Cause: order.CauseFailing, Route: t.scope.api, Mode: t.scope.mode}
	byHarm := map[harm]int64{}
	var plain, rejected, stalled int64
	for _, r := range t.scope.selectResults(all) {
		if r.at.Before(from) || figures.Failed == 0 && !r.isAgainst() {
			continue
		}
		if figures.Failed == 0 {
			figures.From = r.at.UTC().Truncate(time.Second)
		}
		figures.Requests += r.count
		if !r.isAgainst() {
			continue
		}
		figures.Failed += r.count
		byHarm[r.harm] += r.count
		switch {
		case r.harm.isPlain:
			plain += r.count
		case r.harm.isRejection:
			rejected += r.count
		case r.harm.isStall():
			stalled += r.count
		}
	}
	if figures.Failed == 0 {
		return outage.Figures{}
	}
	isNearlyAll := func(count int64) bool { return 10*count >= 9*figures.Failed }
	if isNearlyAll(stalled) {
		figures.Error = outage.ErrorStall
	}
	for h, count := range byHarm {
		if isNearlyAll(count) {
			figures.Error = h.name
			figures.Code = h.code
			figures.Option = h.option
		}
	}
	figures.IsSilent = 2*plain < figures.Failed
	figures.IsOneCallersRejection = t.isOneCaller && 2*rejected > figures.Failed
	return figures
}

// LaneTrouble says that a lane of a deployment used to be served, and now mostly is not. That is no outage.
type LaneTrouble struct {
	Entry   string
	Lane    outcomes.Lane
	Figures outage.Figures
}

// ListLaneTroubles returns the current troubles of lanes.
func (s *Sums) ListLaneTroubles() (all []LaneTrouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, entry := range slices.Sorted(maps.Keys(s.deployments)) {
		d := s.deployments[entry]
		for _, lane := range lanes[1:] {
			if found := d.troubles[lane]; found != nil {
				all = append(all, LaneTrouble{Entry: entry, Lane: lane, Figures: found.measure(d.listResults(), found.since)})
			}
		}
	}
	return all
}

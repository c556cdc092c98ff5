package sums

import (
	"cmp"
	"math"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// This file has the one rule that notices that callers are worse off: most of the latest requests count against a
// deployment, most of its callers suffer that, and it is clearly worse than before. How the requests went wrong only
// explains the finding.

const (
	// activeBefore is how long before a period a caller's last request can be for that caller to be active in it.
	activeBefore = time.Minute

	// minOthersAgainst is how many requests of other callers show that a trouble is not one caller's own.
	minOthersAgainst = 3

	// minOthersBesideServed is that number while some callers are still served. It keeps one caller's flood of mistakes
	// from becoming an outage through the others' occasional empty responses.
	minOthersBesideServed = 10

	// minDeviations is the evidence against chance. It is high, because the comparison is repeated every second.
	minDeviations = 4

	// minLaneTrouble is how long a lane must fail, since a best-effort tier is often unavailable for a moment.
	minLaneTrouble = 90 * time.Second
)

// scope selects the requests of a deployment that are compared together.
type scope struct {
	lane outcomes.Lane
	api  string // empty: all routes
	mode string // outage.ModeStreamed or outage.ModeUnstreamed; empty: both
}

func nameMode(kind RequestKind) string {
	if kind.Streamed {
		return outage.ModeStreamed
	}
	return outage.ModeUnstreamed
}

func (s scope) contains(kind RequestKind) bool {
	return kind.Lane == s.lane && (s.api == "" || s.api == kind.API) && (s.mode == "" || s.mode == nameMode(kind))
}

func (s scope) selectResults(all []*result) []*result {
	return slicesx.Filter(all, func(r *result) bool { return s.contains(r.kind) })
}

// listScopes returns the scopes in which enough requests count against the deployment, the widest first.
func listScopes(lane outcomes.Lane, all []*result) (scopes []scope) {
	against := map[scope]int64{}
	for _, r := range all {
		if !r.isAgainst() || r.kind.Lane != lane {
			continue
		}
		against[scope{lane: lane}] += r.count
		if r.kind.API != "" {
			against[scope{lane: lane, api: r.kind.API}] += r.count
			against[scope{lane: lane, api: r.kind.API, mode: nameMode(r.kind)}] += r.count
		}
	}
	for s, count := range against {
		if 2*count > outage.MinRequests {
			scopes = append(scopes, s)
		}
	}
	slices.SortFunc(scopes, func(a, b scope) int { return cmp.Or(cmp.Compare(a.mode, b.mode), cmp.Compare(a.api, b.api)) })
	return scopes
}

// comparison has what is needed to compare a deployment's latest requests with its past.
type comparison struct {
	profile  *Profile
	results  []*result // the oldest first, including the requests that are stalled now
	now      time.Time
	complete time.Time // Another gateway may have served requests after this time that it has not reported yet.
}

// findTrouble returns the widest trouble of a lane that began at or after a time and is not over, or nil.
func (c *comparison) findTrouble(lane outcomes.Lane, from time.Time) *trouble {
	for _, s := range listScopes(lane, c.results) {
		found := c.compareScope(s, from)
		if found != nil && !found.isOver(c.results, c.now) {
			return found
		}
	}
	return nil
}

// compareScope tries each period that ends now. Of those that show trouble, it takes the one with the most harm.
func (c *comparison) compareScope(s scope, from time.Time) (found *trouble) {
	results := slicesx.Filter(c.results, func(r *result) bool {
		return s.contains(r.kind) && !(r.isAgainst() && r.at.After(c.complete))
	})
	before, workedSince := c.sumPast(s, results)
	stillServed := c.listServedCallers(s.lane)
	p := period{byCaller: map[Caller]Share{}}
	firstActive := len(results)
	var mostHarm int64
	for _, r := range slices.Backward(results) {
		if r.at.Before(from) {
			break
		}
		p.prepend(r)
		before = before.minus(r.countForPast())
		for firstActive > 0 && r.at.Sub(results[firstActive-1].at) <= activeBefore {
			firstActive--
			p.noteActive(results[firstActive].caller)
		}
		if !r.isAgainst() || p.Against-p.Served <= mostHarm || !p.hasEnoughRequests() || !p.affectsMostCallers(stillServed, c.now) {
			continue
		}
		hasWorked := workedSince != nil && workedSince.Before(r.at)
		if p.isWorseThan(before, hasWorked, s.lane) {
			mostHarm = p.Against - p.Served
			found = &trouble{scope: s, since: r.at, isOneCaller: p.isOneCaller()}
		}
	}
	return found
}

// sumPast adds the latest results to the profile's past. workedSince is nil if the scope has never served a request.
func (c *comparison) sumPast(s scope, results []*result) (total Share, workedSince *time.Time) {
	for i := range c.profile.Pasts {
		past := &c.profile.Pasts[i]
		if !s.contains(past.RequestKind) {
			continue
		}
		total = total.plus(past.Share)
		if workedSince == nil || past.Since.Before(*workedSince) {
			workedSince = &past.Since
		}
	}
	for _, r := range results {
		total = total.plus(r.countForPast())
	}
	return total, workedSince
}

// listServedCallers returns two of the callers of whose last two requests one was recently served on any route, or
// fewer if there are no more. That is enough to tell whether anyone but a given caller is served.
func (c *comparison) listServedCallers(lane outcomes.Lane) (served []Caller) {
	const lastRequests = 2 // A single empty response can be genuine.
	seen := map[Caller]int64{}
	for _, r := range slices.Backward(c.results) {
		if len(served) == 2 || c.now.Sub(r.at) > Recent {
			break
		}
		if r.kind.Lane != lane || seen[r.caller] >= lastRequests {
			continue
		}
		seen[r.caller] += r.count
		if !r.isAgainst() {
			seen[r.caller] = lastRequests
			served = append(served, r.caller)
		}
	}
	return served
}

// period adds up the results from some time until now.
type period struct {
	Share
	withoutPast int64     // the part of Against that needs no comparison with this deployment's past
	servedAfter int64     // the part of Served after the last request that counts against
	first, last time.Time // of the requests that count against
	lastKnown   time.Time // when the last of those began to count

	byCaller  map[Caller]Share // It also has the callers that were active just before.
	suffering int              // the number of callers for whom at least half counts against
	worst     Caller           // the caller with the most requests that count against
}

func (s Share) isSuffering() bool { return s.Against > 0 && s.Against >= s.Served }

// prepend extends the period back to an earlier result.
func (p *period) prepend(r *result) {
	if p.Against == 0 {
		p.servedAfter = p.Served
		p.last = r.at
	}
	p.first = r.at
	p.Share = p.plus(r.countShare())
	if r.harm.isPlain || r.harm.isMoved {
		p.withoutPast += r.count
	}
	if r.isAgainst() {
		p.lastKnown = timex.Later(p.lastKnown, r.knownAt)
	}
	earlier := p.byCaller[r.caller]
	own := earlier.plus(r.countShare())
	p.byCaller[r.caller] = own
	if earlier.isSuffering() {
		p.suffering--
	}
	if own.isSuffering() {
		p.suffering++
	}
	if own.Against > p.byCaller[p.worst].Against {
		p.worst = r.caller
	}
}

func (p *period) noteActive(caller Caller) {
	if _, isKnown := p.byCaller[caller]; !isKnown {
		p.byCaller[caller] = Share{}
	}
}

// hasEnoughRequests leaves out the latest successes, so that a success never opens a case.
func (p *period) hasEnoughRequests() bool { return p.total()-p.servedAfter >= outage.MinRequests }

func (p *period) countOthersAgainst() int64 { return p.Against - p.byCaller[p.worst].Against }
func (p *period) isOneCaller() bool         { return p.countOthersAgainst() < minOthersAgainst }

// affectsMostCallers reports whether the harm is more than the result of what some callers send.
func (p *period) affectsMostCallers(stillServed []Caller, now time.Time) bool {
	if p.countOthersAgainst() < minOthersBesideServed {
		isCurrent := now.Sub(p.lastKnown) <= activeBefore // Otherwise the others' silence alone would open a case later.
		return isCurrent && !slices.ContainsFunc(stillServed, func(caller Caller) bool { return caller != p.worst })
	}
	return 2*p.suffering > len(p.byCaller)
}

// isWorseThan compares the period with the requests before it. Plain failures need no past, except in a lane.
func (p *period) isWorseThan(before Share, hasWorked bool, lane outcomes.Lane) bool {
	if lane == "" && 2*p.withoutPast > p.total() {
		return true
	}
	wasReliable := 10*before.Against <= before.total()
	if lane != "" && (!wasReliable || p.last.Sub(p.first) < minLaneTrouble) {
		return false
	}
	return hasWorked && isClearlyWorse(p.Share, before)
}

// isClearlyWorse reports whether the share of requests that are served well has at least halved, by more than chance
// explains. The deployment is known to have served a request before, even if that is not among the counts.
func isClearlyWorse(now, before Share) bool {
	before.Served = max(before.Served, 1)
	findRate := func(s Share) float64 { return float64(s.Served) / float64(s.total()) }
	pooled := findRate(now.plus(before))
	deviation := math.Sqrt(pooled * (1 - pooled) * (1/float64(now.total()) + 1/float64(before.total())))
	return 2*findRate(now) <= findRate(before) && findRate(before)-findRate(now) >= minDeviations*deviation
}

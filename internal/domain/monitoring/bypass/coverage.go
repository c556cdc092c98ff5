package bypass

import (
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// This file decides whether a source can count a model at all. The gateways' own traffic is the test.

const (
	missedShare  = 20  // The source may count this percentage less than the gateways,
	missedTokens = 200 // and this many tokens less on top.

	// missedRequests is how many requests without exact tokens must go uncounted, because a failed request counts nothing.
	missedRequests = 3

	// steadyLoad is how long a comparison has to be until the requests that were running at its start no longer matter.
	steadyLoad = 10 * time.Minute
)

// coverage is what a source has shown about its ability to count.
type coverage struct {
	totals   map[string]usagesource.Counts // by the source's name: only which counters have moved matters
	recorded map[string]bool               // those of a provider's names that are worth keeping in the ledger
	refused  []string                      // the reports that the provider does not serve

	missed     map[string]bool      // the configured models whose latest traffic the source has not counted
	recovered  map[string]time.Time // by configured model: when the source counted its traffic again
	comparedAt time.Time            // the poll after which missed was last updated
}

func newCoverage() coverage {
	return coverage{
		totals:    map[string]usagesource.Counts{},
		recorded:  map[string]bool{},
		missed:    map[string]bool{},
		recovered: map[string]time.Time{},
	}
}

// note records that the source has a name, and what it has counted under it.
func (c *coverage) note(name string, used usagesource.Counts) {
	c.totals[name] = c.totals[name].Plus(used)
}

func (c *coverage) isMissed(model string) bool { return c.missed[model] }

// Coverage returns what the ledger should keep about the source, so that a new leader knows it.
func (m *Monitor) Coverage() finding.Coverage {
	return finding.Coverage{
		Source:  m.settings.Name,
		Counted: slices.Sorted(maps.Keys(m.coverage.recorded)),
		Missed:  slices.Sorted(maps.Keys(m.coverage.missed)),
	}
}

// ListMissed returns the served models of which the source misses the gateways' own tokens. isComplete is false if a
// gateway that is not reporting may serve more of them.
func (m *Monitor) ListMissed() (models []string, isComplete bool) {
	models = slicesx.Filter(m.Models(), m.coverage.isMissed)
	hasAllReports := len(m.gateways.names) > 0 && !m.gateways.hasGapAt(m.gateways.observed)
	return models, hasAllReports || len(models) == len(m.coverage.missed)
}

// RestoreCoverage takes what an earlier leader has found out. Call it before the first call of Judge.
func (m *Monitor) RestoreCoverage(earlier finding.Coverage) {
	for _, name := range earlier.Counted {
		m.coverage.recorded[name] = true
		m.coverage.note(name, usagesource.Counts{Requests: 1})
	}
	for _, model := range earlier.Missed {
		m.coverage.missed[model] = true
	}
}

// updateMapping relates the source's names to the models that the gateways have now.
func (m *Monitor) updateMapping() {
	m.mapNames(m.gateways.names)
	if m.settings.IsProvider() || len(m.bases) == 0 {
		return
	}
	isNamed := map[string]bool{}
	for _, g := range m.mapping.groups {
		for _, model := range g.models {
			isNamed[model] = g.isNamed
		}
	}
	m.mapNames(nameAdapters(m.gateways.names, m.bases, isNamed))
}

func (m *Monitor) mapNames(names map[string][]string) {
	m.mapping = newMapping(names, m.isWhole)
	for name, totals := range m.coverage.totals {
		g := m.mapping.find(name)
		g.isNamed = true
		g.hasCounted = g.hasCounted || !totals.IsZero()
		g.hasGenerated = g.hasGenerated || totals.Generated() > 0
		if m.settings.IsProvider() && !g.isUnknown { // A model server's counters remember this themselves.
			m.coverage.recorded[name] = true
		}
	}
}

// listAdapters returns the models outside a group whose tokens a model server may count under that group's name. Any
// model that it has never counted may be an adapter whose base is not configured.
func (m *Monitor) listAdapters(g *group) (models []string) {
	if m.settings.IsProvider() {
		return nil
	}
	for _, other := range m.mapping.groups {
		if other != g && !other.hasCounted {
			models = append(models, other.models...)
		}
	}
	return models
}

// listSharing returns all models whose requests through the gateways may move the counters of a group.
func (m *Monitor) listSharing(g *group) []string {
	return slices.Concat(g.models, m.listAdapters(g), []string{unconfigured})
}

// findBlindness returns why the source cannot confirm a stop of a group, or "" if it can.
func (m *Monitor) findBlindness(g *group) string {
	switch {
	case slices.ContainsFunc(g.models, m.coverage.isMissed):
		return describeMissed(g.models)
	case m.polledAt.IsZero():
		return "" // No period exists yet.
	case !g.isNamed && !m.settings.IsProvider():
		return describeUnnamed(g)
	case !g.hasGenerated && len(m.coverage.refused) > 0:
		return "the source has counted no output of " + g.label() + ", and it refuses the usage reports about " + words.Few(m.coverage.refused, 3)
	case !g.hasCounted:
		return "the source has never counted " + g.label() + ", so Andon cannot tell whether it would notice a bypass"
	}
	return ""
}

func describeMissed(models []string) string {
	return "the source misses the gateways' own tokens of " + words.Few(models, 3) + ", so it could miss a bypass too. " +
		"Check that it covers every replica or account of its upstream"
}

func describeUnnamed(g *group) string { return "the source's metrics do not name " + g.label() }

// usage is what a source has counted in a span, at the server or with the gateways' keys.
type usage struct {
	span
	usagesource.Counts
}

// findMissedModels compares the latest traffic of each group with the source, once after each poll. A model keeps its
// result for as long as there is nothing newer to compare.
func (m *Monitor) findMissedModels() {
	if len(m.periods) == 0 || m.coverage.comparedAt.Equal(m.polledAt) {
		return
	}
	m.coverage.comparedAt = m.polledAt
	byGroup, all := m.listUsage()
	for _, g := range m.mapping.groups {
		used := byGroup[g]
		if !g.isNamed { // The source may count it under any other name.
			used = all
		}
		misses, ok := m.compareLatest(g, used)
		if ok {
			m.setMissed(g, misses)
		}
	}
}

func (m *Monitor) setMissed(g *group, misses bool) {
	for _, model := range g.models {
		if misses {
			m.coverage.missed[model] = true
		} else if m.coverage.missed[model] {
			delete(m.coverage.missed, model)
			m.coverage.recovered[model] = m.periods[len(m.periods)-1].to
		}
	}
}

// findRecovery returns since when the source has been counting a group that it had missed, or the zero time.
func (m *Monitor) findRecovery(g *group) (at time.Time) {
	for _, model := range g.models {
		at = timex.Later(at, m.coverage.recovered[model])
	}
	return at
}

func (m *Monitor) listUsage() (byGroup map[*group][]usage, all []usage) {
	byGroup = map[*group][]usage{}
	for _, p := range m.periods {
		total := usage{span: p.span}
		for _, c := range p.counts {
			if !c.IsZero() && m.isOwnKey(c) {
				g := m.mapping.find(c.model)
				byGroup[g] = append(byGroup[g], usage{p.span, c.Counts})
				total.Counts = total.Plus(c.Counts)
			}
		}
		all = append(all, total)
	}
	return byGroup, all
}

// compareLatest reports whether the source has missed the latest requests of a group, or a clear share of the window
// before them. ok is false if there is nothing to compare.
func (m *Monitor) compareLatest(g *group, used []usage) (misses, ok bool) {
	wait := m.settings.Delay + m.lag // until the source has surely counted a request
	if m.settings.IsProvider() {
		wait = time.Minute // Its periods are older than the delay already.
	}
	countedUntil := m.periods[len(m.periods)-1].to.Add(-wait)
	latest := m.gateways.findLatest(g.models, span{to: countedUntil}, func(a activity) bool { return a.ended > 0 })
	if latest.to.IsZero() {
		return false, false
	}
	horizon := m.findHorizon(latest.to.Add(wait))
	sumFrom := func(from time.Time) (source usagesource.Counts, gateways output) {
		around := span{from.Add(-grace), latest.to.Add(wait)}
		for _, u := range slicesx.Filter(used, func(u usage) bool { return u.overlaps(around) }) {
			source = source.Plus(u.Counts)
		}
		gateways, _ = m.gateways.sum(g.models, span{from, latest.to})
		return source, gateways
	}

	// A server counts tokens while a request runs, but a gateway reports them only at its end.
	from := m.gateways.findBeginning(g.models, latest.from, max(time.Minute, m.settings.Delay))
	if from.Before(horizon) {
		return false, false
	}
	source, gateways := sumFrom(from)
	if isStalled(g, source, gateways) {
		return true, true
	}
	hasCountedLatest := !source.IsZero()

	from = timex.Earlier(from, timex.Later(latest.to.Add(-m.settings.Window), horizon))
	from = m.gateways.findBeginning(g.models, from, steadyLoad)
	if from.Before(horizon) && latest.to.Sub(horizon) < steadyLoad {
		return false, false
	}
	source, gateways = sumFrom(timex.Later(from, horizon))
	misses = isStalled(g, source, gateways) || isShortfall(source, gateways)
	return misses, misses || hasCountedLatest
}

// findHorizon returns since when the source's counts have been complete, as of a time.
func (m *Monitor) findHorizon(at time.Time) time.Time {
	horizon := timex.Later(m.periods[0].from.Add(-grace), m.gateways.joined)
	for _, p := range slices.Backward(m.periods) {
		if p.why != "" && p.from.Before(at) {
			return timex.Later(horizon, p.to)
		}
	}
	return horizon
}

// isStalled reports whether no counter of the source has moved, although the gateways have used a group.
func isStalled(g *group, source usagesource.Counts, gateways output) bool {
	if !source.IsZero() {
		return false
	}
	mayHaveWorked := gateways.tokens > 0 || !g.hasGenerated // A model without output has no tokens at the gateways.
	return gateways.tokens > gateways.estimated || mayHaveWorked && gateways.ended >= missedRequests
}

// isShortfall reports whether the source has counted clearly less than the upstream has told the gateways.
func isShortfall(source usagesource.Counts, gateways output) bool {
	reported := gateways.tokens - gateways.estimated
	return reported-source.Generated() > reported*missedShare/100+missedTokens
}

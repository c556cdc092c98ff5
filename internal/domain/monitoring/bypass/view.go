package bypass

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Describe returns the counts of the settled periods after a time, and whether they match. It does not know the
// bypasses that were reported earlier.
func (m *Monitor) Describe(since time.Time) api.UsageSource {
	v := api.UsageSource{Name: m.settings.Name, Type: string(m.settings.Type), Upstream: m.settings.Upstream, Error: m.failure, Models: []api.SourceUsage{}}
	periods := m.listSettled(since)
	// A provider's report reaches back before the start of the control plane, but the gateways' totals do not. Of
	// that time, only the usage of other keys is shown.
	isShown := func(p period) bool {
		return p.to.After(m.gateways.started) || slices.ContainsFunc(p.counts, func(c count) bool { return !m.isOwnKey(c) })
	}
	if first := slices.IndexFunc(periods, isShown); first >= 0 {
		v.Since = periods[first].from.UTC().Round(0)
	}
	if len(periods) > 0 {
		v.Until = periods[len(periods)-1].to.UTC().Round(0)
	}
	v.Models = append(v.Models, m.listOwnUsage(m.listSettled(timex.Later(since, m.gateways.started)))...)
	v.Models = append(v.Models, m.listOtherUsage(periods)...)
	slices.SortFunc(v.Models, func(a, b api.SourceUsage) int {
		return cmp.Or(strings.Compare(a.Model, b.Model), strings.Compare(a.ProviderKey, b.ProviderKey))
	})
	v.MissedModels, _ = m.ListMissed()
	v.State = api.SourceMatching
	if others := m.findOtherKeys(since); len(others) > 0 {
		v.State = api.SourceBypassed
		v.Why = others[0].Describe() + ", most recently at " + others[0].Until.UTC().Format(time.DateTime) + " UTC"
	} else if why := m.findDoubt(); why != "" {
		v.State = api.SourceUnknown
		v.Why = why
	}
	return v
}

// FindLastOutput returns the end of the latest settled period after a time in which the source counted output of one
// of the models. It returns the zero time if there is none.
func (m *Monitor) FindLastOutput(models []string, since time.Time) time.Time {
	isOutput := func(c count) bool {
		return !c.IsZero() && slicesx.Overlap(m.mapping.find(c.model).models, models)
	}
	for _, p := range slices.Backward(m.listSettled(since)) {
		if slices.ContainsFunc(p.counts, isOutput) {
			return p.to
		}
	}
	return time.Time{}
}

// findDoubt returns why the latest counts are not known to match, or "" if they are.
func (m *Monitor) findDoubt() string {
	if trouble := m.findTrouble(); trouble != "" {
		return trouble
	}
	if missed, _ := m.ListMissed(); len(missed) > 0 {
		return describeMissed(missed)
	}
	for _, id := range slices.Sorted(maps.Keys(m.watches)) {
		if w := m.watches[id]; w.isActive && !w.IsBypassed && len(w.unexplained) > 0 {
			return "during the stop " + id + ", " + describeCaveats(w.unexplained)
		}
	}
	settled := m.listSettled(timex.Later(m.gateways.started, m.settled.Add(-Lookback-m.settings.Interval)))
	if len(settled) == 0 {
		return "no counts have settled yet, which takes at least " + words.Span(m.settings.Delay)
	}
	if why := m.findGap(&settled[len(settled)-1]); why != "" {
		return why
	}
	var models []string
	for _, b := range m.windows.exceeded {
		models = append(models, b.Models...)
	}
	if len(models) > 0 {
		return "in the last window, the source counted more tokens of " + words.Few(slicesx.SortUnique(models), 3) + " than the gateways"
	}
	return ""
}

// listOwnUsage returns one row for each group, with the usage at the server or of the gateways' keys.
func (m *Monitor) listOwnUsage(periods []period) (rows []api.SourceUsage) {
	if len(periods) == 0 {
		return nil
	}
	when := span{periods[0].from, periods[len(periods)-1].to}
	sums := m.sumSource(periods)
	for _, g := range m.mapping.groups {
		if _, isCounted := sums[g]; !isCounted {
			sums[g] = tally{keys: slices.Clone(m.settings.GatewayKeys)}
		}
	}
	for g, source := range sums {
		gateways, _ := m.gateways.sum(m.listCounted(g), when)
		if g.isUnknown { // Several unknown names share one total of the gateways.
			gateways.tokens = min(gateways.tokens, source.tokens)
		}
		rows = append(rows, api.SourceUsage{Model: g.label(), ProviderKey: source.joinKeys(), SourceTokens: source.tokens, GatewayTokens: gateways.tokens})
	}
	return rows
}

// listOtherUsage returns one row for each group and each API key that the gateways do not use.
func (m *Monitor) listOtherUsage(periods []period) (rows []api.SourceUsage) {
	sums := map[api.SourceUsage]int64{}
	for _, p := range periods {
		for _, c := range p.counts {
			if !m.isOwnKey(c) {
				sums[api.SourceUsage{Model: m.mapping.find(c.model).label(), ProviderKey: c.key}] += c.Output
			}
		}
	}
	for row, tokens := range sums {
		row.SourceTokens = tokens
		rows = append(rows, row)
	}
	return rows
}

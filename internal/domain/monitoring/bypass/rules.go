package bypass

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
)

const (
	toleratedShare  = 10   // The source may count this percentage more than the gateways,
	toleratedTokens = 2000 // and this many tokens on top.
)

// isExcess reports whether a source has counted clearly more than the gateways. It never has if too many of their
// tokens are estimates, or if their only request has yet to end.
func isExcess(source int64, gateways output) bool {
	if gateways.estimated > gateways.tokens/10 || gateways.tokens == 0 && gateways.isRunning {
		return false
	}
	return source-gateways.tokens > gateways.tokens*toleratedShare/100+toleratedTokens
}

// findOtherKeys applies the rule other_key to the settled periods after a time. It returns one bypass for each key.
func (m *Monitor) findOtherKeys(after time.Time) (found []finding.Bypass) {
	if !m.settings.IsProvider() {
		return nil
	}
	byKey := map[string]*finding.Bypass{}
	for _, p := range m.listSettled(after) {
		for _, c := range p.counts {
			if !m.isOtherKey(c) {
				continue
			}
			if byKey[c.key] == nil {
				byKey[c.key] = new(m.newBypass(finding.OtherKey))
			}
			b := byKey[c.key]
			b.ProviderKey = c.key
			b.Models = slicesx.AppendUnique(b.Models, m.mapping.find(c.model).models...)
			extend(b, c.Counts, p.span)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		found = append(found, *byKey[key])
	}
	return found
}

// tally is what a source has counted for a group of models at its own server, or with the gateways' keys.
type tally struct {
	tokens int64
	keys   []string
}

func (t tally) joinKeys() string { return strings.Join(slicesx.SortUnique(t.keys), ", ") }

// sumSource adds up periods, without the usage of other keys.
func (m *Monitor) sumSource(periods []period) map[*group]tally {
	sums := map[*group]tally{}
	for _, p := range periods {
		for _, c := range p.counts {
			if !m.isOwnKey(c) {
				continue
			}
			g := m.mapping.find(c.model)
			sums[g] = tally{tokens: sums[g].tokens + c.Output, keys: slicesx.AppendUnique(sums[g].keys, c.key)}
		}
	}
	return sums
}

// listCounted returns the models under which gateways count the requests of a group.
func (m *Monitor) listCounted(g *group) []string {
	switch {
	case g.isUnknown:
		return []string{unconfigured}
	case g == m.mapping.whole:
		return append(slices.Clone(g.models), unconfigured)
	}
	return g.models
}

// listUnreported returns the configured models for which a source has counted nothing. The source may have another
// name for them than the gateways, so their tokens can explain those of a name that no gateway has.
func (m *Monitor) listUnreported(sums map[*group]tally) (models []string) {
	for _, g := range m.mapping.groups {
		if sums[g].tokens == 0 {
			models = append(models, g.models...)
		}
	}
	return models
}

// windows is the progress of the rule excess.
type windows struct {
	from     time.Time                 // the start of the current window
	judged   time.Time                 // the end of the last period in it
	exceeded map[string]finding.Bypass // in the previous window, by subject
	bypasses []finding.Bypass          // those of them that were also exceeded in the window before
}

// judgeWindows applies the rule excess to the periods that have settled since the last call. A period that cannot be
// compared starts the count of windows again. An unreadable row does not, because it could otherwise hide any excess.
func (m *Monitor) judgeWindows() {
	w := &m.windows
	length := m.settings.Window
	if !m.settings.IsProvider() { // A poll that comes a moment early must not make the window a whole interval longer.
		length -= min(m.settings.Interval, length) / 10
	}
	for _, p := range m.listSettled(w.judged) {
		if !p.from.Equal(w.judged) {
			w.from = p.from
			w.exceeded = nil
		}
		w.judged = p.to
		switch {
		case m.gateways.findGap(span{p.from, p.readAt}) != "", !m.settings.IsProvider() && p.why != "":
			w.from = p.to
			w.exceeded = nil
		case p.to.Sub(w.from) >= length:
			m.closeWindow(span{w.from, p.to})
			w.from = p.to
		}
	}
}

func (m *Monitor) closeWindow(window span) {
	w := &m.windows
	periods := slicesx.Filter(m.listSettled(window.from), func(p period) bool { return !p.to.After(window.to) })
	sums := m.sumSource(periods)
	previous := w.exceeded
	w.exceeded = map[string]finding.Bypass{}
	w.bypasses = nil
	for g, source := range sums {
		excess := m.findExcess(g, sums, window)
		if excess == 0 {
			continue
		}
		b := m.newBypass(finding.Excess)
		b.Models = g.models
		b.ProviderKey = source.joinKeys()
		extend(&b, usagesource.Counts{Output: excess}, window)
		w.exceeded[b.Subject()] = b
		if earlier, isRepeated := previous[b.Subject()]; isRepeated {
			b.From = earlier.From
			b.Tokens += earlier.Tokens
			w.bypasses = append(w.bypasses, b)
		}
	}
	slices.SortFunc(w.bypasses, func(a, b finding.Bypass) int { return strings.Compare(a.Subject(), b.Subject()) })
}

// findExcess returns how many of a group's tokens in a window no gateway explains, or 0 if the difference is tolerated.
func (m *Monitor) findExcess(g *group, sums map[*group]tally, window span) int64 {
	source := sums[g].tokens
	counted := m.listCounted(g)
	if g.isUnknown {
		counted = append(counted, m.listUnreported(sums)...)
	}
	gateways, _ := m.gateways.sum(counted, window)
	if !isExcess(source, gateways) {
		return 0
	}
	withAdapters, isBusy := m.gateways.sum(m.listSharing(g), window)
	if !isBusy && m.findFinishing(g, window.from, time.Time{}).After(window.from) {
		return 0
	}
	if g.isUnknown || m.settings.IsProvider() {
		return source - gateways.tokens
	}
	// The tokens of possible adapters explain the excess, unless the server has counted them under names of their own.
	for other, sum := range sums {
		if other.isUnknown {
			source += sum.tokens
		}
	}
	if !isExcess(source, withAdapters) {
		return 0
	}
	return min(sums[g].tokens-gateways.tokens, source-withAdapters.tokens)
}

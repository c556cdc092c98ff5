package related

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/words"
	"andon/order"
)

// judge counts the callers of each trait, and decides which traits link. holders has the number of
// gateways at which callers have each.
func (w *search) judge(holders []int) {
	listed := make([]int64, len(w.traits))
	for _, m := range w.callers {
		for _, at := range m.Shares {
			listed[at]++
		}
		if m.Places > 0 {
			w.prompt.Callers++
		}
	}
	w.known = max(w.known, int64(len(w.callers)))
	for at := range w.traits {
		t := &w.traits[at]
		t.AtLeast = holders[at] > 1 && t.Callers > order.RareTrait && t.Kind != order.TraitFilter && !w.common
		t.Callers = max(t.Callers, listed[at])
		t.Links = w.links(t)
	}
}

// links reports whether a trait alone makes a caller related. What callers did always does,
// however many did it: that is a campaign. Their circumstances do if they are rare, and weak ones
// only if the operator has asked for them.
func (w *search) links(t *api.Shared) bool {
	switch {
	case t.Kind == order.TraitFilter, w.common:
		return true
	case t.Callers > order.RareTrait:
		return false
	case isOrg(t.Trait):
		return w.named && !w.nearlyAll(t)
	}
	return w.named || w.telling(t)
}

// telling reports whether a trait is rare enough to suggest that two callers are the same.
func (w *search) telling(t *api.Shared) bool {
	switch {
	case t.Callers > order.RareTrait, weak(t.Trait):
		return false
	case t.Kind == order.TraitNetwork, t.Kind == order.TraitTools:
		return !w.nearlyAll(t)
	}
	return true
}

// nearlyAll reports whether nine in ten callers have a trait, as the network of a proxy in a small
// installation.
func (w *search) nearlyAll(t *api.Shared) bool { return 10*t.Callers >= 9*w.known }

// weak reports whether callers who have nothing to do with each other often share a trait.
func weak(t order.Trait) bool { return isOrg(t) || t.Kind == order.TraitUse }

func isOrg(t order.Trait) bool {
	return t.Kind == order.TraitAccount && strings.HasPrefix(t.Value, order.OrgTrait)
}

// shares returns what a caller has in common with the subjects.
func (w *search) shares(m *match) []api.Shared {
	out := make([]api.Shared, 0, len(m.Shares)+1)
	if m.Places > 0 {
		out = append(out, w.prompt)
		out[0].Places = m.Places
	}
	for _, at := range m.Shares {
		out = append(out, w.traits[at])
	}
	return out
}

func rarestFirst(list []api.Shared) []api.Shared {
	slices.SortStableFunc(list, func(a, b api.Shared) int {
		return cmp.Or(falseFirst(b.Links, a.Links), cmp.Compare(a.Callers, b.Callers))
	})
	return list
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// rank returns the subjects and the callers that a trait links to them. What is rare weighs more.
func (w *search) rank() (out []*match) {
	for _, m := range w.callers {
		linked := m.subject
		for _, t := range w.shares(m) {
			if t.Links {
				linked = true
				m.weight += math.Log2(1+float64(w.known)/float64(max(t.Callers, 1))) + float64(t.Places)/32
			}
		}
		switch {
		case w.org != "" && m.Org != w.org:
		case linked:
			out = append(out, m)
		case m.CommonOnly:
			w.commonOnly++
		}
	}
	if w.commonOnly > 0 {
		w.note("The search left out %s whose prompts share only text that is common for the API key, such as a template or a large campaign. To list them, include common traits (--common).", words.Plural(w.commonOnly, "caller"))
	}
	w.markDisplaced(out)
	slices.SortFunc(out, func(a, b *match) int {
		return cmp.Or(falseFirst(a.subject, b.subject), falseFirst(b.displaced, a.displaced), cmp.Compare(b.weight, a.weight), b.Last.Compare(a.Last), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// markDisplaced marks the callers that are new since a block and share a rare trait with the
// blocked. A prompt is rare if few callers from before the block have sent it, however many have
// come since.
func (w *search) markDisplaced(list []*match) {
	at := w.about.blockedAt
	if w.about.block == "" || !slices.ContainsFunc(w.gateways, func(g api.GatewaySpan) bool { return g.Since.Before(at) }) {
		return // without earlier calls, every caller looks new
	}
	earlier := 0
	for _, m := range w.callers {
		if m.Places > 0 && !m.First.After(at) {
			earlier++
		}
	}
	for _, m := range list {
		m.displaced = m.First.After(at) && m.First.Before(at.Add(watchedFor)) &&
			(m.Places > 0 && earlier <= order.RareTrait || slices.ContainsFunc(m.Shares, func(at int) bool { return w.telling(&w.traits[at]) }))
	}
}

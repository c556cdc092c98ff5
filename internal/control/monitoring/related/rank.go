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

// isLinked reports whether a caller is a subject, or shares a trait that links it to them.
func (w *search) isLinked(m *match) bool {
	return m.subject || slices.ContainsFunc(w.shares(m), func(t api.Shared) bool { return t.Links })
}

// isInOrg reports whether a caller belongs to the organization that the question is limited to, if there is one.
func (w *search) isInOrg(m *match) bool { return w.org == "" || m.Org == w.org }

// rank returns the subjects and the callers that a trait links to them. What is rare weighs more.
func (w *search) rank() (out []*match) {
	for _, m := range w.callers {
		for _, t := range w.shares(m) {
			if t.Links {
				m.weight += math.Log2(1+float64(w.known)/float64(max(t.Callers, 1))) + float64(t.Places)/32
			}
		}
		switch {
		case !w.isInOrg(m):
		case w.isLinked(m):
			out = append(out, m)
		case m.CommonOnly:
			w.commonOnly++
		}
	}
	w.noteCommonOnly()
	w.markDisplaced(out)
	slices.SortFunc(out, func(a, b *match) int {
		return cmp.Or(
			cmp.Compare(w.chooseGroup(a), w.chooseGroup(b)),
			falseFirst(b.displaced, a.displaced),
			cmp.Compare(b.weight, a.weight),
			b.Last.Compare(a.Last),
			cmp.Compare(a.ID, b.ID),
		)
	})
	return out
}

// chooseGroup returns the position of a caller's group in the result. Subjects come first, so that no page omits them,
// unless they are so many that they would push out the callers that the search has found.
func (w *search) chooseGroup(m *match) int {
	switch {
	case m.reported:
		return 0
	case !m.subject:
		return 2
	case w.about.found <= order.RareTrait:
		return 1
	}
	return 3
}

// noteCommonOnly says how many callers were left out for sharing only text that the operator is not asked about.
func (w *search) noteCommonOnly() {
	if w.commonOnly == 0 || w.widespread != nil {
		return
	}
	callers := words.Plural(w.commonOnly, "caller")
	if w.template == nil {
		w.note("The search left out %s whose prompts share only wording that is common for the API key.", callers)
		return
	}
	w.note("The search left out %s whose prompts share only text that is %s. That is probably the application's own template.", callers, w.template.DescribeShare())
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

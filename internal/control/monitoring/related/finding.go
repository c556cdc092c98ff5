package related

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
	"andon/internal/ops"
	"andon/order"
)

// summarize counts a search's result. It returns nil if that is empty, or probably includes ordinary customers.
func (w *search) summarize(found []*match) *incident.Finding {
	text := w.widespread
	if len(found) == 0 || w.common && !w.named || text != nil && text.Included && !text.Suggested {
		return nil
	}
	f := incident.Finding{Kind: incident.FindingSearch, Source: w.like}
	if w.like != "" && w.like[0] == '~' { // A finding names no user.
		f.Source = ""
	}
	f.AtLeast = len(w.missing) > 0 || w.lost > 0 || w.comparesPrompts() && slices.ContainsFunc(w.gateways, hasSkippedPrompts)
	f.AtMost = w.comparesOrdinaryPrompts()
	byOrg := map[string]incident.Counts{}
	seen := map[order.CallerRef]bool{}
	for _, m := range found {
		counts := byOrg[m.Org]
		user := order.CallerRef{Org: m.Org, User: m.User}
		if m.User != "" && !seen[user] {
			counts.Users++
		} else if m.User == "" && m.Key != "" {
			counts.Keys++
		}
		seen[user] = true
		if m.Places > 0 {
			counts.Requests += max(m.Similar, 1)
		} else { // Something other than a prompt links this caller, so any of its requests may be involved.
			counts.Requests += m.Requests
			f.AtMost = true
		}
		byOrg[m.Org] = counts
		f.First = pickEarlier(f.First, m.FirstSimilar)
		f.Last = timex.Later(f.Last, m.LastSimilar)
	}
	if slices.ContainsFunc(found, func(m *match) bool { return m.isUndated }) {
		f.First = time.Time{}
	}
	for org, counts := range byOrg {
		f.Users += counts.Users
		f.Keys += counts.Keys
		f.Requests += counts.Requests
		f.Customers = append(f.Customers, incident.CustomerCounts{Org: org, Counts: counts})
	}
	return new(f.Normalize())
}

// pickEarlier returns the earlier of two times, ignoring one that is zero.
func pickEarlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// saveFinding saves a search's result on the incident or the case that the search belongs to, and returns its ID, or "".
//
// The console searches whenever a page loads, and the gateways' records expire. So unless the operator has asked for it
// by naming the incident or making a list, a result replaces another only if it has more callers or a tenth more
// requests. A failure is only noted, because the search itself has worked.
func (w *search) saveFinding(cl *core.Call, f *incident.Finding, isAsked bool) string {
	if f == nil || cl.Op.May(ops.SetHypothesis.Spec.Permission.Name) != nil {
		return ""
	}
	id := cmp.Or(w.incident, w.findIncident(cl.Op, w.like))
	var saved []incident.Finding
	w.View(func(s *state.State) {
		if k := s.Book().Case(w.like); id == "" && k != nil && k.IsOpen() {
			id = k.ID
		}
		saved = s.Book().ListFindings(nil, id)
	})
	if slices.ContainsFunc(saved, func(old incident.Finding) bool {
		return old.Describe() == f.Describe() && slices.Equal(old.Customers, f.Customers)
	}) {
		return id
	}
	isBetter := func(old incident.Finding) bool {
		isMoreExact := f.AtMost && !old.AtMost
		switch {
		case old.Kind != incident.FindingSearch:
			return false
		case isAsked:
			return isMoreExact && old.Users == f.Users && old.Keys == f.Keys
		}
		hasGrown := f.HasMoreCallers(old) || !f.AtMost && !old.HasMoreCallers(*f) && 10*f.Requests >= 11*old.Requests
		return isMoreExact || !hasGrown
	}
	// A search from a whole API key or organization starts from all its users, so it has found nothing about them.
	isNews := isAsked || f.Users+f.Keys > int64(w.about.found) || w.comparesPrompts() && !f.AtMost && f.Requests > 1
	if id == "" || !isNews || slices.ContainsFunc(saved, isBetter) {
		return ""
	}
	if err := casework.SaveFinding(w.Core, cl, id, *f); err != nil {
		w.note("The result could not be saved on %s: %v", id, err)
		return ""
	}
	return id
}

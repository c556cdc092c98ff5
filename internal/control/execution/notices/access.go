package notices

import (
	"slices"

	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// readAccess prepares a topic to tell each customer what happens to its requests. It reads the same state as the
// topic's restrictions, so the two agree.
func (c *Service) readAccess(s *state.State, t *topic, models effect.Catalog) {
	differsByCustomer := func(r *thread.Restriction) bool { return r.DecidesAccess() || len(r.Returned) > 0 }
	if !slices.ContainsFunc(t.Restrictions, differsByCustomer) {
		return
	}
	now := c.EarliestNow()
	snapshot := preview.Snapshot(models, s, now)
	snapshot.Active = slices.DeleteFunc(snapshot.Active, func(a effect.Active) bool {
		r := s.Correction(a.ID)
		return !isNoticeable(r, false) || r.KeptBy == "" && !c.fleet.IsApplied(s, r)
	})
	included := map[string]bool{}
	for _, a := range snapshot.Active {
		included[a.ID] = true
		if len(a.Scope.Versions) > 0 && rootOf(s, a.ID) != t.Thread && s.Book().IncidentOf(a.ID) != "" {
			t.HidesVersions = true
		}
	}
	// A thread's own restriction also counts during an exercise, and from its first notice until the ledger has its end.
	for _, r := range t.Restrictions {
		isAbout := func(n *notice.Notice) bool { return slices.Contains(n.Corrections, r.ID) }
		if r.DecidesAccess() && !r.Ended && !included[r.ID] && (!r.Unapplied || slices.ContainsFunc(t.notices, isAbout)) {
			enforced := r.Correction
			enforced.Mode = ""
			snapshot.Active = append(snapshot.Active, effect.Active{Correction: &enforced, Replaces: r.With})
		}
	}
	keys := s.KeyIndex
	t.Forecaster = thread.NewForecaster(snapshot, func(org string) (valid []*order.Key) {
		for _, key := range keys.List(state.KeyFilter{state.KeyOrg: {org}}) {
			if key.IsValid(now) {
				valid = append(valid, new(c.fleet.OpenUser(key.Key)))
			}
		}
		return valid
	})
}

// listKeptVersions returns, by model, the versions that restorations keep stopped.
func listKeptVersions(s *state.State) map[string][]string {
	kept := map[string][]string{}
	for _, r := range s.Unended {
		if r.KeptBy == "" || r.Quiet {
			continue
		}
		for _, model := range r.Scope.Models {
			kept[model] = slicesx.Union(kept[model], r.Scope.Versions)
		}
	}
	return kept
}

// groupKeptStops returns the active kept stops among some corrections, by the stop from which they were kept.
func groupKeptStops(s *state.State, ids []string) map[string][]string {
	kept := map[string][]string{}
	for _, id := range ids {
		r := s.Correction(id)
		if r != nil && r.KeptBy != "" && r.With == "" && !r.EndRecorded() {
			kept[r.KeptFrom] = append(kept[r.KeptFrom], id)
		}
	}
	return kept
}

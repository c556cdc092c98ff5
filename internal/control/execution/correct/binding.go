package correct

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
)

// Gateways expire a correction by their own clocks, even without a control plane. While a binding criterion is unmet or
// missing, they therefore get the correction without its expiry. They get the expiry back once all criteria are met.

// draftExpiries ends the corrections that have expired, and postpones or resumes the expiries that depend on criteria.
func (c *Service) draftExpiries(s *state.State, early time.Time) []core.Draft {
	drafts := append(c.draftPreparedStops(s, early), c.expired(s, early)...)
	seen := map[string]bool{}
	for _, id := range s.Open[state.OpenCriteria].IDs() {
		lead := s.Correction(id)
		for _, r := range append(MadeWith(s, lead, early), lead) {
			if seen[r.ID] {
				continue
			}
			seen[r.ID] = true
			if s.IsHeldByCriteria(r) || s.ExpiryAwaitsCriteria(r) {
				drafts = append(drafts, draftPostponement(s, r, early)...)
			} else {
				drafts = append(drafts, draftResumption(s, r, early)...)
			}
		}
	}
	return drafts
}

// draftPostponement removes a correction's expiry, unless that has passed. A reminder takes its place.
func draftPostponement(s *state.State, r *state.Record, early time.Time) []core.Draft {
	if r.Status(early).Ended() || !s.CanPostponeExpiry(&r.Correction) {
		return nil
	}
	change := entry.ChangedBody{ID: r.ID, Reason: "a binding criterion is missing or not met", Postponed: true, ReviewBy: findReminder(&r.Correction)}
	return []core.Draft{{Kind: entry.TypeExtended, Body: change}}
}

// draftResumption gives a correction its postponed expiry back. It waits for a staged restoration, because an expiry
// would restore all access at once.
func draftResumption(s *state.State, r *state.Record, early time.Time) []core.Draft {
	if r.PostponedExpiry.IsZero() || r.Status(early).Ended() || s.InCustody(r.ID, "changed") != nil {
		return nil
	}
	if restoration := s.Restorations.Of(r.ID); restoration != nil && restoration.Live() {
		return nil
	}
	expires := timex.Later(r.PlannedExpiry(), early.Add(ExpiryMargin)).UTC()
	change := entry.ChangedBody{ID: r.ID, Reason: "no unmet criterion postpones its expiry anymore", ExpiresAt: expires, Shortened: true}
	return []core.Draft{{Kind: entry.TypeExtended, Body: change}}
}

// findReminder returns when to remind operators of a correction whose expiry is postponed.
func findReminder(c *correction.Correction) time.Time {
	if c.ReviewBy.IsZero() {
		return c.ExpiresAt
	}
	return timex.Earlier(c.ReviewBy, c.ExpiresAt)
}

// postponeWithParts is draftPostponement for a command that leaves a criterion unmet, so that no crash can come
// between the two.
func postponeWithParts(s *state.State, lead *state.Record, early time.Time) (drafts []core.Draft) {
	if !s.HasBindingCriteria(lead) {
		return nil
	}
	for _, r := range append(MadeWith(s, lead, early), lead) {
		drafts = append(drafts, draftPostponement(s, r, early)...)
	}
	return drafts
}

// PostponeNewExpiries changes the drafts of corrections that start with unmet criteria, so that no gateway ever gets
// their expiry. It does nothing unless the plan makes criteria binding.
func PostponeNewExpiries(s *state.State, drafts []core.Draft) {
	if !core.Planned(s).HasBindingCriteria() {
		return
	}
	for i, d := range drafts {
		created, ok := d.Body.(entry.CreatedBody)
		if !ok || !s.CanPostponeExpiry(&created.Correction) {
			continue
		}
		created.PostponedExpiry = created.Correction.ExpiresAt
		created.Correction.ReviewBy = findReminder(&created.Correction)
		created.Correction.ExpiresAt = time.Time{}
		drafts[i].Body = created
	}
}

// bindExpiries changes the drafts of a new correction, so that it does not expire while it lacks binding criteria that
// this plan or a later one requires.
func bindExpiries(s *state.State, next *correction.Correction, drafts []core.Draft) {
	for i, d := range drafts {
		if created, ok := d.Body.(entry.CreatedBody); ok && s.CanPostponeExpiry(&created.Correction) {
			created.ExpiryCanWait = true
			drafts[i].Body = created
		}
	}
	if core.Planned(s).RequiresCriteria(next) {
		PostponeNewExpiries(s, drafts)
	}
}

// requireMetOrOverridden returns an error if binding criteria hold a correction, and the command does not override them.
func (c *Service) requireMetOrOverridden(s *state.State, id string, overrides bool) error {
	if overrides {
		return nil
	}
	return core.RequireMetCriteria(s, id, c.EarliestNow(), "To restore access anyway, add --override-criteria, or set override_criteria in the API.")
}

// markOverrides notes the override in each drafted change of a correction that binding criteria hold.
func markOverrides(s *state.State, drafts []core.Draft) []core.Draft {
	for i, d := range drafts {
		if change, ok := d.Body.(entry.ChangedBody); ok && s.IsHeldByCriteria(s.Correction(change.ID)) {
			change.Overrides = true
			drafts[i].Body = change
		}
	}
	return drafts
}

// announceOverride tells approvers if a command overrides binding criteria of its corrections.
func announceOverride(s *state.State, w core.Wanted) core.Wanted {
	isHeld := func(id string) bool { return s.IsHeldByCriteria(s.Correction(id)) }
	if isHeld(w.Subject) || slices.ContainsFunc(w.Subjects, isHeld) {
		w.Skips = entry.CheckUnmet
		w.Says += ", and override the unmet criteria"
	}
	return w
}

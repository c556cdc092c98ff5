package state

import (
	"cmp"
	"time"

	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/recovery"
)

// HasBindingCriteria reports whether unmet criteria would keep a correction active. The current plan can make them
// binding, and so can the plan under which it was applied. Those of a correction that restricts nobody never are.
func (s *State) HasBindingCriteria(r *Record) bool {
	if r.EndRecorded() || !s.restrictsRealCallers(&r.Correction) {
		return false
	}
	return s.Plan.Current.HasBindingCriteria() || s.PlanOf(r).HasBindingCriteria()
}

// IsHeldByCriteria reports whether a binding criterion of a correction is not met. Such a correction does not expire
// or lapse, and only an override can lift or weaken it.
func (s *State) IsHeldByCriteria(r *Record) bool {
	return s.HasBindingCriteria(r) && len(s.ListUnmetCriteria(r)) > 0
}

// ExpiryAwaitsCriteria reports whether a correction does not expire because binding criteria are required and missing.
// That is never so for a failover, a temporary containment, or a correction that an earlier release applied.
func (s *State) ExpiryAwaitsCriteria(r *Record) bool {
	return r.expiryCanWait && s.HasBindingCriteria(r) && s.lacksRequiredCriteria(r)
}

// ListCriteriaOwners returns the corrections whose criteria count for r. Binding criteria of a stop also count for
// the stops that were applied with it. Theirs count for it too, because its lift ends them.
func (s *State) ListCriteriaOwners(r *Record) []*Record {
	owners := []*Record{r}
	for _, id := range append([]string{r.With}, r.Held...) {
		if other := s.Correction(id); other != nil && s.HasBindingCriteria(other) {
			owners = append(owners, other)
		}
	}
	return owners
}

// ListUnmetCriteria returns the unmet criteria that count for a correction, including those of the decision that applied it.
func (s *State) ListUnmetCriteria(r *Record) (unmet []recovery.Unmet) {
	for _, owner := range s.ListCriteriaOwners(r) {
		for i, criterion := range owner.Criteria {
			if criterion.MetAt.IsZero() {
				unmet = append(unmet, recovery.Unmet{ID: owner.ID, Criterion: i + 1, Detail: criterion.Text})
			}
		}
	}
	if decision := s.Decision.All.Of(r.ID); decision != nil {
		for i, criterion := range decision.Criteria {
			if criterion.MetAt.IsZero() {
				unmet = append(unmet, recovery.Unmet{ID: decision.ID, Criterion: i + 1, Detail: criterion.Text})
			}
		}
	}
	return unmet
}

// CanPostponeExpiry reports whether a correction has an expiry that criteria may postpone. A filter of similar
// prompts must expire, because that limits how long its fingerprint is used.
func (s *State) CanPostponeExpiry(c *correction.Correction) bool {
	return !c.ExpiresAt.IsZero() && s.restrictsRealCallers(c) && !c.Params.Filter.UsesFingerprint()
}

// PlannedExpiry returns a correction's expiry, even while that is postponed. It is zero if there is none.
func (r *Record) PlannedExpiry() time.Time { return cmp.Or(r.ExpiresAt, r.PostponedExpiry) }

// moveExpiry returns a correction's expiry and its postponed expiry after a change.
func (r *Record) moveExpiry(b *entry.ChangedBody) (expires, postponed time.Time) {
	switch {
	case b.Postponed:
		return time.Time{}, r.PlannedExpiry()
	case b.ExpiresAt.IsZero():
		return r.ExpiresAt, r.PostponedExpiry
	case r.ExpiresAt.IsZero() && !r.PostponedExpiry.IsZero() && !b.Shortened:
		return time.Time{}, b.ExpiresAt // An extension must not give gateways an expiry again.
	}
	return b.ExpiresAt, time.Time{}
}

// indexCriteria lists a correction if criteria can postpone its expiry, or have done so.
func (s *State) indexCriteria(r *Record) {
	isListed := !r.EndRecorded() && !r.PlannedExpiry().IsZero() &&
		(s.hasCriteria(r) || !r.PostponedExpiry.IsZero() || s.ExpiryAwaitsCriteria(r))
	s.Open[OpenCriteria].Set(r.ID, isListed, time.Time{})
}

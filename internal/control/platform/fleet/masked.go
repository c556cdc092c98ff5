package fleet

import (
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// addMaskedDoubt adds a doubt if another pin or failover takes all requests of a correction. All operators read the
// same doubts, so it does not name a correction of a restricted incident.
func addMaskedDoubt(s *state.State, found *Findings, r *state.Record, models effect.Catalog, now time.Time) {
	if r.Params.Pin == "" && !r.IsFailover() || !r.Status(now).Enforced() {
		return
	}
	const consequence = " takes all requests of this correction, which therefore has no effect."
	for _, other := range s.Unended {
		if !models.Masks(&other.Correction, &r.Correction) || !other.Status(now).Enforced() {
			continue
		}
		if isSuspension := !other.ExpiresAt.IsZero() && (r.ExpiresAt.IsZero() || other.ExpiresAt.Before(r.ExpiresAt)); isSuspension && r.Params.Pin != "" {
			continue // The pin applies again when the other one expires, so nobody should lift it.
		}
		if len(s.RestrictedIncidents(other.ID)) > 0 {
			found.Add(api.DoubtMasked, "Another correction"+consequence+" The details are need-to-know.", nil)
		} else {
			found.Add(api.DoubtMasked, "Correction "+other.ID+consequence+" Lift the one that you do not need.", words.ShowCorrection.On(other.ID))
		}
		return
	}
}

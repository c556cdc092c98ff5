package core

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/trigger"
)

// FiredAt reports whether a case of an incident, or of one merged into it, began with a firing at
// that time. The trigger has then counted earlier signals, which the ledger does not have.
func FiredAt(s *state.State, root *incident.Incident, at time.Time) bool {
	b := s.Book()
	return slices.ContainsFunc(b.Family(root.ID), func(in *incident.Incident) bool {
		return slices.ContainsFunc(in.Cases, func(id string) bool {
			k := b.Case(id)
			if len(k.Signals) == 0 {
				return false
			}
			first := b.Signal(k.Signals[0])
			return first.Type == trigger.SignalFired && first.ObservedAt.Equal(at)
		})
	})
}

// Restricted reports whether a correction of an incident restricted a subject when it began again. The containment
// that a trigger has applied for that does not count.
func Restricted(s *state.State, in *incident.Incident, who *incident.Subject, at time.Time) bool {
	for _, x := range s.Book().Family(in.ID) {
		for _, l := range x.Corrections {
			r := s.Correction(l.ID)
			if r != nil && r.Created().Before(at) && r.Status(at, who.Orgs...).Phase == api.PhaseEnforced &&
				triage.Covers(&r.Correction, who) {
				return true
			}
		}
	}
	return false
}

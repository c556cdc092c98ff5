package core

import (
	"slices"
	"time"

	"andon/control/state"
	"andon/incident"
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

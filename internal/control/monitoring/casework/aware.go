package casework

import (
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// awareBy drafts the time since when the organisation was aware of an incident, if operators have
// applied one of its corrections before the time that counts so far. The incident may have been
// opened later, and deadlines for reports count from this time.
func awareBy(s *state.State, id string, kind incident.Kind, aware time.Time, corrections []string, now time.Time) []core.Draft {
	by := ""
	for _, cid := range corrections {
		r := s.Correction(cid)
		if r == nil || s.Operators[r.CreatedBy] == nil || r.Mode == correction.Shadow && kind != incident.Exercise {
			continue
		}
		if at := since(s, r, now).Truncate(time.Second); !at.IsZero() && at.Before(aware) {
			aware, by = at, cid
		}
	}
	if by == "" {
		return nil
	}
	e := &incident.On[incident.TimeChange]{Incident: id, Step: incident.TimeChange{Name: "aware_at", Value: aware.UTC().Format(time.RFC3339), Status: "estimated",
		Inferred: true, Reason: "an operator applied " + by + " at this time; update the time if you knew of the incident earlier"}}
	return []core.Draft{{Kind: e.Type(), Body: e}}
}

// awareSince is awareBy for corrections that are added to an incident. A time that an operator has
// set stays.
func awareSince(s *state.State, in *incident.Incident, corrections []string, now time.Time) []core.Draft {
	last, ok := in.Time("aware_at")
	if !ok || !last.Auto && !last.IsInferred() {
		return nil
	}
	return awareBy(s, in.ID, in.Kind, last.Value, corrections, now)
}

package api

import (
	"time"

	"andon/correction"
)

// Phase says what a correction does to callers at one moment.
type Phase string

// The phases of a correction. Exactly one applies at a time.
const (
	PhaseScheduled      Phase = "scheduled"       // it has not started, whatever its mode
	PhaseShadow         Phase = "shadow"          // it only counts the requests that it would affect
	PhaseEnforced       Phase = "enforced"        // it restricts every caller in its scope
	PhasePartlyRestored Phase = "partly_restored" // a restoration has given some access back
	PhaseSuspended      Phase = "suspended"       // a restoration has given all access back, and can take it away again
	PhaseEnded          Phase = "ended"           // it has expired or was lifted
)

// CorrectionStatus says what a correction does to callers now, and when it ends.
type CorrectionStatus struct {
	Phase  Phase     `json:"phase" enum:"scheduled,shadow,enforced,partly_restored,suspended,ended"` // shadow: it only counts requests. partly_restored, suspended: a restoration has given some or all access back
	EndsAt time.Time `json:"ends_at,omitzero"`                                                       // when it ended, or when it will expire; missing: it stays until it is lifted
	Lifted bool      `json:"lifted,omitzero"`                                                        // it ended because it was lifted, and not because it expired
}

// NewCorrectionStatus returns the status of a correction from its state and, if it was lifted, the time of the lift.
// With orgs, the status is the one that the callers of these organizations see, because a restoration can
// give access back to some organizations before others.
//
// Clients do not need this function, because the control plane sends the status with every correction.
func NewCorrectionStatus(c *correction.Correction, state string, liftedAt time.Time, orgs ...string) CorrectionStatus {
	s := CorrectionStatus{Phase: PhaseEnforced, EndsAt: c.ExpiresAt}
	switch {
	case state == "lifted":
		s.Phase, s.Lifted = PhaseEnded, true
		if s.EndsAt.IsZero() || liftedAt.Before(s.EndsAt) {
			s.EndsAt = liftedAt
		}
	case state == "expired":
		s.Phase = PhaseEnded
	case state == "scheduled":
		s.Phase = PhaseScheduled
	case c.Mode == correction.Shadow:
		s.Phase = PhaseShadow
	case len(c.Returned) > 0:
		switch c.BackTo(orgs...) {
		case correction.BackToSome, correction.BackCapped:
			s.Phase = PhasePartlyRestored
		case correction.BackToAll:
			s.Phase = PhaseSuspended
		}
	}
	return s
}

// Scheduled reports whether the correction has yet to start.
func (s CorrectionStatus) Scheduled() bool { return s.Phase == PhaseScheduled }

// Ended reports whether the correction has expired or was lifted.
func (s CorrectionStatus) Ended() bool { return s.Phase == PhaseEnded }

// Expired reports whether the correction has ended by itself.
func (s CorrectionStatus) Expired() bool { return s.Ended() && !s.Lifted }

// Active reports whether the correction has started and not ended, in any mode.
func (s CorrectionStatus) Active() bool { return s.Phase == PhaseShadow || s.EnforcedOrSuspended() }

// Enforced reports whether the correction restricts at least some of its callers.
func (s CorrectionStatus) Enforced() bool {
	return s.Phase == PhaseEnforced || s.Phase == PhasePartlyRestored
}

// EnforcedOrSuspended reports whether the correction restricts callers, or will again if its restoration fails.
func (s CorrectionStatus) EnforcedOrSuspended() bool {
	return s.Enforced() || s.Phase == PhaseSuspended
}

// IsShadow reports whether a correction only counts requests while it is active.
func IsShadow(c *correction.Correction) bool {
	return NewCorrectionStatus(c, "active", time.Time{}).Phase == PhaseShadow
}

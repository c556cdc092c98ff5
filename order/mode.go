package order

import "time"

// ModeChange says that a gateway has started for the first time, or in another mode than before. A gateway stores
// these until the control plane has recorded them, so an outage of the control plane hides no change.
type ModeChange struct {
	Boot string    `json:"boot"` // of the process that started in this mode
	Mode string    `json:"mode"`
	At   time.Time `json:"at"` // by the gateway's clock
}

// MaxModeChanges limits Beat.ModeChanges.
const MaxModeChanges = 64

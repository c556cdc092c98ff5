package api

// NewLevel changes the level of an active stop.
type NewLevel struct {
	Level  string `json:"level" enum:"L2,L3,L4"` // the new level
	Reason string `json:"reason"`                // why
}

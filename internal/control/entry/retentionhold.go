package entry

import (
	"time"
)

type HeldBody struct {
	ID        string `json:"id"`
	Of        string `json:"of"`
	Incident  string `json:"incident,omitempty"` // that Of is or belongs to
	Reason    string `json:"reason"`
	Reference string `json:"reference,omitempty"`
}

type ReleasedBody struct {
	ID       string `json:"id"`
	Incident string `json:"incident,omitempty"`
	By       string `json:"by"` // who requested it; others may have approved
	Reason   string `json:"reason"`
}

// ConfirmedBody has the time by a clock other than the control plane's.
type ConfirmedBody struct {
	Now    time.Time `json:"now"`
	From   time.Time `json:"doubted_from,omitzero"`
	Reason string    `json:"reason"`
}

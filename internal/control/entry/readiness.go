package entry

import (
	"time"
)

const (
	TypeWaived   = "plan.waived"
	TypeUnwaived = "plan.waiver_withdrawn"
)

// WaivedBody grants a waiver. By is who requested it: if approvals were needed, the entry's
// actor is the last approver.
type WaivedBody struct {
	ID      string    `json:"id"` // w-1
	Rule    string    `json:"rule"`
	Subject string    `json:"subject"`
	Reason  string    `json:"reason"`
	Until   time.Time `json:"until"`
	By      string    `json:"by"`
}

type UnwaivedBody struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

package api

import "time"

// RestorationCriterion is a condition that should be met before a correction is lifted.
type RestorationCriterion struct {
	Text     string    `json:"text"`
	MetAt    time.Time `json:"met_at,omitzero"`    // missing: it is not met
	By       string    `json:"by,omitempty"`       // the operator who marked it last
	Evidence string    `json:"evidence,omitempty"` // why it is met, or no longer met
	Run      string    `json:"run,omitempty"`      // the playbook run that has it as an exit condition
}

// NewCriteria adds restoration criteria to a correction, which can have at most 20.
type NewCriteria struct {
	Criteria []string `json:"criteria"` // each is one line of at most 500 bytes
}

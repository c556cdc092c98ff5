package api

import (
	"andon/correction"
	"andon/order"
)

// MaxRollbackFile is the size limit of NewRollback.EarlierPrompt, in bytes.
const MaxRollbackFile = order.MaxPromptFile

// NewRollback asks to undo a change of a model's version or of a system prompt.
type NewRollback struct {
	Change        string `json:"change"`             // ID of a change, or the name of a model for its latest change
	Reason        string `json:"reason,omitempty"`   // for operators and the audit log; the default names the change
	Org           string `json:"org,omitempty"`      // the only organization for which to undo the change; default: all
	Incident      string `json:"incident,omitempty"` // ID of the incident that gets the corrections and the count of affected requests
	EarlierPrompt string `json:"file,omitempty"`     // the text of the whole system prompt before the change, if gateways no longer have it; at most 256 KiB
	Confirm       string `json:"confirm,omitempty"`  // from the preview whose lines you have checked; required to roll back a system prompt
}

// RollbackPreview says how Andon would undo a change.
type RollbackPreview struct {
	Change   RecentChange   `json:"change"`
	Steps    []RollbackStep `json:"steps"`             // callers whose lines differ have separate steps
	Tested   string         `json:"tested,omitempty"`  // the result of the test request for a version, as a sentence
	Notes    []string       `json:"notes,omitempty"`   // what the rollback leaves as it is
	Confirm  string         `json:"confirm,omitempty"` // identifies the lines of a system prompt in this preview
	Warnings []Warning      `json:"warnings,omitempty"`
	Command  *Trial         `json:"command,omitzero"` // whether you may apply it, and who has to confirm it
}

// RollbackStep is one correction of a rollback.
type RollbackStep struct {
	Says     string            `json:"says"` // what it does, such as "pin sim-large to version sim-large-2026-08-15"
	Scope    correction.Scope  `json:"scope"`
	Params   correction.Params `json:"params"`
	Removes  []string          `json:"removes,omitempty"`  // the lines that the change has added to the system prompt
	Restores []string          `json:"restores,omitempty"` // the lines that the change has removed
	Keeps    []string          `json:"keeps,omitempty"`    // unchanged lines that the instruction needs to find the right place
}

// Rollback is the result of undoing a change.
type Rollback struct {
	Change      RecentChange `json:"change"`
	Corrections []Correction `json:"corrections"`     // lift them to end the rollback
	Notes       []string     `json:"notes,omitempty"` // what the rollback leaves as it is
}

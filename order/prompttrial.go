package order

import (
	"time"

	"andon/correction"
)

// RollbackTrial asks what a rollback would do to the prompts that a gateway remembers of one API key.
type RollbackTrial struct {
	Key     string                   `json:"key"`
	Began   time.Time                `json:"began"` // when the change was first seen
	Replace []correction.Replacement `json:"replace"`
	Active  []correction.Replacement `json:"active,omitempty"` // of the key's other rollbacks
}

// TriedRollback answers a RollbackTrial. It has only hashes of lines.
type TriedRollback struct {
	Earlier []TriedPrompt `json:"earlier,omitempty"` // prompts from before the edit
	Results []TriedPrompt `json:"results,omitempty"` // what the rollback makes of the prompts with the edit that it alters
	Harmed  int           `json:"harmed,omitzero"`   // prompts in which it alters something other than the edit
}

// TriedPrompt is a prompt in a TriedRollback.
type TriedPrompt struct {
	Lines []PromptHash `json:"lines"` // sorted
	Seen  time.Time    `json:"seen"`  // when the key last sent it
}

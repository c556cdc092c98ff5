package order

import "time"

// Limits of Beat.PromptChanges.
const (
	MaxPromptChanges = 32 // in one heartbeat
	MaxChangedTools  = 8  // named in one change
	MaxChangedName   = 64 // bytes of a tool's name
)

// PromptChange says that the system prompt or the tool definitions which one API key usually sends to a model have
// changed. It contains no text of a prompt.
type PromptChange struct {
	At      time.Time `json:"at"` // when the gateway first saw the difference
	Model   string    `json:"model"`
	Key     string    `json:"key,omitempty"` // ID of the API key, or another sender; see NameSender
	API     string    `json:"api"`
	Digest  string    `json:"digest"`           // a keyed hash of the difference, by which reports of several gateways are merged
	Added   int       `json:"added,omitzero"`   // lines
	Removed int       `json:"removed,omitzero"` // lines

	Tools     map[string]string `json:"tools,omitempty"`     // by name: added, removed or changed
	MoreTools int               `json:"more_tools,omitzero"` // how many did not fit into Tools

	Edit   PromptEdit   `json:"edit,omitzero"`
	Hashes PromptHashes `json:"hashes,omitzero"`
}

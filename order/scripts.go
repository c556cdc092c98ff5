package order

import (
	"encoding/json/jsontext"
	"time"
)

// Limits of questions about scripts.
const (
	MaxScriptCorrections = 100
	MaxHookedSessions    = 1 << 14

	// ScriptsRecent is how long a request that offered correction.ScriptTool counts as recent.
	ScriptsRecent = time.Hour

	// ToolUsesRecent is how long a check counts for Scripts.Uses, which has at most MaxToolUses for each correction.
	ToolUsesRecent = 24 * time.Hour
	MaxToolUses    = 64
)

// ScriptsAsk asks which corrections reach a recent request that offered correction.ScriptTool, in a session that has
// sent no hooks.
type ScriptsAsk struct {
	Corrections []jsontext.Value `json:"corrections"`      // at most MaxScriptCorrections, from Correction.ForScriptTool
	Hooked      []uint64         `json:"hooked,omitempty"` // at most MaxHookedSessions, from the answers of other gateways
}

// Scripts is a gateway's answer to ScriptsAsk.
type Scripts struct {
	Unhooked []int    `json:"unhooked,omitempty"` // the positions of those corrections in the question
	Hooked   []uint64 `json:"hooked,omitempty"`   // hashes of the sessions that have sent hooks to it; the newest MaxHookedSessions

	Uses []ToolUse `json:"uses,omitempty"`
}

// ToolUse is a way in which an agent in a correction's scope may use a feature although it is disabled. Its checks have
// shown either a Tool or a Model.
type ToolUse struct {
	Correction int    `json:"correction"`      // the position in the question
	Tool       string `json:"tool,omitempty"`  // a tool whose name suggests a feature
	Model      string `json:"model,omitempty"` // a model with which Codex may search without a check
}

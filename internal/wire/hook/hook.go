// Package hook has the formats in which coding agents ask a server before each prompt and tool call, and in which
// they expect its answer. It makes no decisions.
package hook

import "strings"

// Name is the last word of a hook's route. It says who sends the checks.
type Name string

// The hooks that a gateway can answer.
const (
	ClaudeCode Name = "claude-code"
	Codex      Name = "codex"
	GeminiCLI  Name = "gemini-cli"
	CopilotCLI Name = "copilot-cli"
	Anthropic  Name = "anthropic" // Anthropic's Inference Hooks, which have a format of their own
)

// Agents lists the hooks of coding agents.
var Agents = []Name{ClaudeCode, Codex, GeminiCLI, CopilotCLI}

// PathPrefix begins the path of every hook.
const PathPrefix = "/andon/hooks/"

// Path returns the path to which the hook's checks are sent.
func (n Name) Path() string { return PathPrefix + string(n) }

// Find returns the hook that has this path, or "".
func Find(path string) Name {
	word, ok := strings.CutPrefix(path, PathPrefix)
	if !ok {
		return ""
	}
	for _, name := range [...]Name{ClaudeCode, Codex, GeminiCLI, CopilotCLI, Anthropic} {
		if word == string(name) {
			return name
		}
	}
	return ""
}

// Event says what a check asks about.
type Event uint8

// The events of a check.
const (
	Unreadable Event = iota // the check does not say
	Prompt
	ToolCall
	Other     // an event that only reports, or that has neither a tool nor a prompt
	ModelCall // the agent is about to call a model; see ReadModelCall
)

// EventName returns the agent's name for Prompt or ToolCall.
func (n Name) EventName(e Event) string {
	switch {
	case n == GeminiCLI && e == ToolCall:
		return "BeforeTool"
	case n == GeminiCLI:
		return "BeforeAgent"
	case n == CopilotCLI && e == ToolCall:
		return "preToolUse"
	case n == CopilotCLI:
		return "userPromptSubmitted"
	case e == ToolCall:
		return "PreToolUse"
	}
	return "UserPromptSubmit"
}

// findEvent returns which of the agent's own events has this name, or Other.
func (n Name) findEvent(name string) Event {
	switch name {
	case n.EventName(Prompt):
		return Prompt
	case n.EventName(ToolCall):
		return ToolCall
	case "":
		return Unreadable
	}
	return Other
}

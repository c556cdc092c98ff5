package agenthooks

import (
	"fmt"

	"andon/internal/wire/hook"
)

// copilotPolicyFile has hooks that run in every folder, also if a user sets disableAllHooks.
const copilotPolicyFile = "/etc/github-copilot/policy.d/andon.json"

const copilotLimit = hook.CopilotCLILimit + " After a stop, Copilot CLI runs no more tools, but finishes its turn with the model."

type copilotSettings struct {
	Version int                         `json:"version"`
	Hooks   map[string][]copilotHandler `json:"hooks"`
}

type copilotHandler struct {
	Type    string `json:"type"`
	Comment string `json:"comment"`
	Command string `json:"bash"`
	Timeout int    `json:"timeoutSec"`
}

// formatCopilotCLI does not use a hook of the type http, because Copilot CLI runs the tool if such a hook fails. It
// also sends the prompt if a command only exits with 2, so this one prints a refusal as well.
func formatCopilotCLI(command string) string {
	hooks := map[string][]copilotHandler{}
	for _, event := range []hook.Event{hook.Prompt, hook.ToolCall} {
		refusal := hook.CopilotCLI.Refuse(event, noAnswer, false).Encode()
		hooks[hook.CopilotCLI.EventName(event)] = []copilotHandler{{
			Type:    "command",
			Comment: "Asks Andon before this step. " + copilotLimit,
			Command: fmt.Sprintf(`( %s ) || { echo '%s'; exit 2; }`, command, refusal),
			Timeout: commandSeconds,
		}}
	}
	return formatJSON(copilotSettings{Version: 1, Hooks: hooks})
}

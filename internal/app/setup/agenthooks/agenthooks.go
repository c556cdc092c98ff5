// Package agenthooks writes the settings that make a coding agent ask a gateway before each prompt and tool call.
//
// By default, every agent runs a tool when its hook fails. These settings make it refuse the call instead.
package agenthooks

import (
	"encoding/json"
	"fmt"
	"strings"

	"andon/internal/wire/hook"
)

// KeyVariable is the environment variable from which the settings read the API key.
const KeyVariable = "ANDON_KEY"

const (
	// answerSeconds is how long a hook waits for the gateway, which can hold a call for ten minutes.
	answerSeconds = 630
	// commandSeconds is how long an agent waits for curl. It is longer than answerSeconds, because an agent that
	// gives up first runs the tool.
	commandSeconds = answerSeconds + 30
)

// noAnswer is the reason for a refusal that is not the gateway's. It must have no quotes, because a shell prints it.
const noAnswer = "The hook refuses this step, because Andon rejected the check or did not answer. " +
	"Check " + KeyVariable + ", the connection, and that every gateway has gateway.hooks.agents set."

// An Agent is a coding agent whose hooks a gateway can answer.
type Agent struct {
	Name  hook.Name
	Title string

	// The files with its managed settings, which users cannot override.
	LinuxFile, MacFile string

	// Limit says, in complete sentences, when the agent does not ask although it has these settings. It may be empty.
	Limit string

	// format returns the settings that run a command of formatCommand.
	format func(command string) string
}

// Agents lists the supported agents.
var Agents = []Agent{
	{
		Name: hook.ClaudeCode, Title: "Claude Code", format: formatClaudeCode,
		LinuxFile: "/etc/claude-code/managed-settings.json",
		MacFile:   "/Library/Application Support/ClaudeCode/managed-settings.json",
	},
	{
		Name: hook.Codex, Title: "Codex", format: formatCodex,
		LinuxFile: "/etc/codex/requirements.toml",
		MacFile:   "/etc/codex/requirements.toml",
	},
	{
		Name: hook.GeminiCLI, Title: "Gemini CLI", format: formatGeminiCLI,
		LinuxFile: "/etc/gemini-cli/settings.json",
		MacFile:   "/Library/Application Support/GeminiCli/settings.json",
		Limit:     hook.GeminiCLILimit,
	},
	{
		Name: hook.CopilotCLI, Title: "Copilot CLI", format: formatCopilotCLI,
		LinuxFile: copilotPolicyFile,
		MacFile:   copilotPolicyFile,
		Limit:     copilotLimit,
	},
}

// FormatSettings returns the content of the agent's settings file.
func (a Agent) FormatSettings(gateway Gateway) string {
	return a.format(formatCommand(gateway, a.Name))
}

// settings are the members that the JSON files of Claude Code and Gemini CLI need.
type settings struct {
	HooksConfig *hooksConfig       `json:"hooksConfig,omitempty"`
	Hooks       map[string][]group `json:"hooks"`
}

type hooksConfig struct {
	Enabled bool `json:"enabled"`
}

// A group without a matcher applies to every tool.
type group struct {
	Hooks []handler `json:"hooks"`
}

type handler struct {
	Type        string            `json:"type"`
	Name        string            `json:"name,omitempty"`
	Description string            `json:"description,omitempty"`
	Command     string            `json:"command,omitempty"`
	Env         map[string]string `json:"env,omitempty"`
	Timeout     int               `json:"timeout"` // in seconds for Claude Code, and in milliseconds for Gemini CLI
	OnFailure   string            `json:"onFailure,omitempty"`
}

func assignToEvents(agent hook.Name, groups []group) map[string][]group {
	return map[string][]group{agent.EventName(hook.Prompt): groups, agent.EventName(hook.ToolCall): groups}
}

// formatClaudeCode does not use a hook of the type http. Claude Code refuses to send one to a name with a private
// address, and takes an empty response from any server for consent.
func formatClaudeCode(command string) string {
	groups := []group{{Hooks: []handler{{
		Type:      "command",
		Command:   command,
		Timeout:   commandSeconds,
		OnFailure: "block",
	}}}}
	return formatJSON(settings{Hooks: assignToEvents(hook.ClaudeCode, groups)})
}

func formatGeminiCLI(command string) string {
	env := map[string]string{KeyVariable: "$" + KeyVariable} // Gemini CLI can hide other secrets from hooks.
	return formatJSON(settings{HooksConfig: &hooksConfig{Enabled: true}, Hooks: listGeminiHooks(command, env)})
}

// listGeminiHooks returns the hooks of both the settings and the extension. They have the same name and command, so
// Gemini CLI runs only the first where it loads both.
func listGeminiHooks(command string, env map[string]string) map[string][]group {
	groups := []group{{Hooks: []handler{{
		Type:        "command",
		Name:        "andon", // Without a name, Gemini CLI prints the whole command whenever the hook fails.
		Description: "Asks Andon before this step. " + hook.GeminiCLILimit,
		Command:     command,
		Env:         env,
		Timeout:     commandSeconds * 1000,
	}}}}
	hooks := assignToEvents(hook.GeminiCLI, groups)
	hooks[hook.ModelCallEvent] = groups
	return hooks
}

const codexFeatures = `[features]
hooks = true
# Codex runs no hook for the commands that it types into an open terminal.
unified_exec_tty = false
`

const codexHook = `
[[hooks.%[1]s]]

[[hooks.%[1]s.hooks]]
type = "command"
command = '''%[2]s'''
timeout = %[3]d
`

func formatCodex(command string) string {
	var text strings.Builder
	text.WriteString(codexFeatures)
	for _, event := range []hook.Event{hook.Prompt, hook.ToolCall} {
		fmt.Fprintf(&text, codexHook, hook.Codex.EventName(event), command, commandSeconds)
	}
	return text.String()
}

// formatCommand returns a shell command that posts its input to an agent's route, and exits with 2, which refuses the
// call, if anything fails. Nothing needs escaping, because a Gateway has no special characters.
//
// The API key reaches curl through a pipe, so that other users cannot see it in the list of processes. The command
// has no $, because Gemini CLI would put the variable's value into the arguments. It runs in sh, because an agent may
// use the user's shell, which could fail on this syntax and let the tool run. For the same reason, curl ignores
// ~/.curlrc (-q), and treats a redirect as a failure.
//
// A login page can answer with status 200 too, so the command prints only a JSON object that follows one of Andon's
// headers. The pipe hides the exit code of curl, so a space after the object marks a complete transfer. Codex refuses
// a call only if the command also prints a reason.
func formatCommand(gateway Gateway, agent hook.Name) string {
	header := fmt.Sprintf(`printenv %s | sed "s/^/Authorization: Bearer /"`, KeyVariable)
	curl := fmt.Sprintf(`curl -q -sSfi --max-time %d --connect-timeout 10 -L --max-redirs 0`, answerSeconds)
	if gateway.caFile != "" {
		curl += fmt.Sprintf(` --cacert "%s"`, gateway.caFile)
	}
	if gateway.loopbackHost != "" { // An outgoing proxy would take this for its own machine.
		curl += " --noproxy " + gateway.loopbackHost
	}
	url := gateway.url + agent.Path()
	if agent == hook.GeminiCLI {
		url += "?" + hook.ModelCallQuery
	}
	request := fmt.Sprintf(`-H @/dev/fd/3 -H "Content-Type: application/json" --data-binary @- "%s"`, url)
	send := fmt.Sprintf(`%s | %s %s 3<&0 <&4 && echo " "`, header, curl, request)
	const printAnswer = `sed -n "/^[Aa]ndon-/,/^[{]/p" | grep -ax "[{].*[}] "`
	const fail = `echo "` + noAnswer + `" >&2; exit 1`
	return fmt.Sprintf(`sh -c 'exec 4<&0; { %s; } | %s || { %s; }' || exit 2`, send, printAnswer, fail)
}

func formatJSON[T settings | copilotSettings](s T) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	encoder.Encode(s) // These types always encode.
	return text.String()
}

//go:build real

package realtest

import (
	"fmt"
	"strings"
	"time"
)

// A realAgent is a coding agent from npm: how to start it, and how its model calls tools.
type realAgent struct {
	name    string // as in `andon config hooks`
	modules string // its own folder node_modules; empty if it is among agentPackages
	program string // a pattern below node_modules
	args    []string

	managedFile string
	timeoutUnit time.Duration // of a hook in managedFile
	userFile    string        // below the home folder

	// formatUserSettings returns the content of userFile. mcpCommand has the arguments with which bash starts the MCP server.
	formatUserSettings func(setup agentSetup, mcpCommand []string) string
	listVariables      func(setup agentSetup) []string

	prepareHome func(home string) // optional; it runs after the settings have been written

	shellTool string // as its model names it
	mcpPrefix string // of the tools of the MCP server

	runCommand func(command string) scriptedStep
	callTool   func(name string, args jsonObject) scriptedStep
	// delegate returns the steps that start a subagent and wait for it. The subagent's task must end with lastSteps.
	delegate  func(prompt string) []scriptedStep
	lastSteps []scriptedStep
}

var realAgents = []*realAgent{realClaudeCode, realCodex, realGeminiCLI}

// mark returns a shell command that leaves a word in the agent's effects.
func (agent *realAgent) mark(word string) scriptedStep {
	return agent.runCommand(fmt.Sprintf("echo %s >> ../%s", word, shellLog))
}

// echo calls the MCP tool echo.
func (agent *realAgent) echo() scriptedStep {
	return agent.callTool(agent.mcpPrefix+"echo", jsonObject{"message": "hello"})
}

// getSum calls the MCP tool get-sum.
func (agent *realAgent) getSum() scriptedStep {
	return agent.callTool(agent.mcpPrefix+"get-sum", jsonObject{"a": 1, "b": 2})
}

func callDirectly(name string, args jsonObject) scriptedStep {
	return scriptedStep{tool: name, args: args}
}

func listMCPServers(mcpCommand []string) jsonObject {
	return jsonObject{"everything": jsonObject{"command": "bash", "args": mcpCommand}}
}

var realClaudeCode = &realAgent{
	name:        "claude-code",
	program:     "@anthropic-ai/claude-code-linux-*/claude",
	args:        []string{"--mcp-config", "../mcp.json", "--allowedTools", "Bash,Agent,mcp__everything", "--print"},
	managedFile: "/etc/claude-code/managed-settings.json",
	timeoutUnit: time.Second,
	userFile:    "mcp.json",
	formatUserSettings: func(_ agentSetup, mcpCommand []string) string {
		return encodeJSON(jsonObject{"mcpServers": listMCPServers(mcpCommand)})
	},
	listVariables: func(setup agentSetup) []string {
		variables := []string{
			"ANTHROPIC_BASE_URL=" + setup.provider, "ANTHROPIC_API_KEY=" + setup.key,
			"DISABLE_TELEMETRY=1", "DISABLE_ERROR_REPORTING=1", "DISABLE_AUTOUPDATER=1",
			"CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1",
		}
		if setup.usesDefaultModel {
			return variables
		}
		return append(variables, "ANTHROPIC_MODEL=claude-opus-5-6")
	},
	shellTool: "Bash",
	mcpPrefix: "mcp__everything__",
	runCommand: func(command string) scriptedStep {
		return callDirectly("Bash", jsonObject{"command": command})
	},
	callTool: callDirectly,
	delegate: func(prompt string) []scriptedStep {
		args := jsonObject{"description": "Help", "prompt": prompt, "subagent_type": "general-purpose", "run_in_background": false}
		return []scriptedStep{callDirectly("Agent", args)}
	},
}

// codexModel is one of the models for which Codex offers only scripts, and no tool for the shell or MCP.
const codexModel = "gpt-6.2-sol"

const codexUserSettings = `model_provider = "test"
check_for_update_on_startup = false

[model_providers.test]
name = "Test"
base_url = "%s/v1"
env_key = "PROVIDER_KEY"
wire_api = "responses"
request_max_retries = 1
stream_max_retries = 1

[analytics]
enabled = false

[features]
apps = false
plugins = false
daemon_auto_start = false
daemon_updates = false

[mcp_servers.everything]
command = "bash"
args = %s
required = true
startup_timeout_sec = 120
`

var realCodex = &realAgent{
	name:        "codex",
	program:     ".bin/codex",
	args:        []string{"exec", "--skip-git-repo-check", "--dangerously-bypass-approvals-and-sandbox"},
	managedFile: "/etc/codex/requirements.toml",
	timeoutUnit: time.Second,
	userFile:    ".codex/config.toml",
	formatUserSettings: func(setup agentSetup, mcpCommand []string) string {
		settings := fmt.Sprintf(codexUserSettings, setup.provider, encodeJSON(mcpCommand))
		if setup.usesDefaultModel {
			return settings
		}
		return fmt.Sprintf("model = %q\n", codexModel) + settings
	},
	listVariables: func(setup agentSetup) []string {
		return []string{"PROVIDER_KEY=" + setup.key}
	},
	shellTool: "exec_command",
	mcpPrefix: "mcp__everything__",
	runCommand: func(command string) scriptedStep {
		return callFromScript("exec_command", jsonObject{"cmd": command, "login": false})
	},
	callTool: callFromScript,
	delegate: func(prompt string) []scriptedStep {
		return []scriptedStep{
			{namespace: "collaboration", tool: "spawn_agent", args: jsonObject{"task_name": "help", "message": prompt, "fork_turns": "none"}},
			{namespace: "collaboration", tool: "wait_agent", args: jsonObject{"timeout_ms": patience.Milliseconds()}},
		}
	},
}

func callFromScript(name string, args jsonObject) scriptedStep {
	return runScript(fmt.Sprintf("text(await tools.%s(%s))", strings.ReplaceAll(name, "-", "_"), encodeJSON(args)))
}

// runScript calls Codex's tool exec. The first line makes Codex wait for the script, so that the model need not poll.
func runScript(script string) scriptedStep {
	return scriptedStep{tool: "exec", script: "// @exec: {\"yield_time_ms\": 900000}\n" + script}
}

var realGeminiCLI = &realAgent{
	name:        "gemini-cli",
	program:     ".bin/gemini",
	args:        []string{"--yolo", "--prompt"},
	managedFile: "/etc/gemini-cli/settings.json",
	timeoutUnit: time.Millisecond,
	userFile:    ".gemini/settings.json",
	formatUserSettings: func(setup agentSetup, mcpCommand []string) string {
		settings := jsonObject{
			"general":    jsonObject{"maxAttempts": 2, "enableAutoUpdate": false, "enableAutoUpdateNotification": false},
			"privacy":    jsonObject{"usageStatisticsEnabled": false},
			"security":   jsonObject{"auth": jsonObject{"selectedType": "gemini-api-key"}},
			"mcpServers": listMCPServers(mcpCommand),
		}
		if !setup.usesDefaultModel {
			settings["model"] = jsonObject{"name": "gemini-3.1-pro-preview"}
		}
		return encodeJSON(settings)
	},
	listVariables: func(setup agentSetup) []string {
		return []string{
			"GOOGLE_GEMINI_BASE_URL=" + setup.provider, "GEMINI_API_KEY=" + setup.key, "GEMINI_TELEMETRY_ENABLED=false",
			"GEMINI_SANDBOX=false", "GEMINI_CLI_TRUST_WORKSPACE=true", "GEMINI_CLI_NO_RELAUNCH=true",
		}
	},
	shellTool: "run_shell_command",
	mcpPrefix: "mcp_everything_",
	runCommand: func(command string) scriptedStep {
		return callDirectly("run_shell_command", jsonObject{"command": command})
	},
	callTool: callDirectly,
	delegate: func(prompt string) []scriptedStep {
		return []scriptedStep{callDirectly("invoke_agent", jsonObject{"agent_name": "generalist", "prompt": prompt})}
	},
	lastSteps: []scriptedStep{callDirectly("complete_task", jsonObject{"result": scriptedFinalText})},
}

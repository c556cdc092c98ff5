// Package agenttool has the names under which agents use features such as web search or the shell. Corrections,
// probes and verdicts all take them from its table.
//
// The names are those of Claude Code 2.1, Codex 0.177, Gemini CLI 0.72 and Copilot CLI 1.0, and will go out of date.
// So [GuessFeature] recognizes a name that the table may lack, and [ChecksSearches] distrusts a model that it does
// not know.
package agenttool

import (
	"slices"
	"strings"
)

// The agents, by the names of their hooks.
const (
	claudeCode = "claude-code"
	codex      = "codex"
	geminiCLI  = "gemini-cli"
	copilotCLI = "copilot-cli"
	anthropic  = "anthropic"
)

// The features for which [GuessFeature] knows words. Shell is one that the caller runs, which no provider's tool is.
const (
	Shell       = "shell"
	WebSearch   = "web_search"
	ComputerUse = "computer_use"
)

// A row has the tools with which one agent uses a feature. A name that ends with a star is a prefix.
type row struct {
	feature string
	agent   string // empty for names that occur only in requests, or in agents without hooks
	tools   []string
}

// table has the names that each agent sends in its checks. Probes of the proxy use the first name of a feature.
var table = []row{
	{Shell, claudeCode, []string{"Bash", "PowerShell", "Monitor", "mcp__workspace__bash", "mcp__remote-devices__device_bash"}},
	{Shell, codex, []string{"Bash"}},
	{Shell, geminiCLI, []string{"run_shell_command"}},
	{Shell, copilotCLI, []string{"bash", "powershell"}},
	{Shell, anthropic, []string{"bash"}},
	{Shell, "", []string{
		"exec_command", "write_stdin", "shell_command", "unified_exec", "exec", "js_repl", "container.exec", // Codex
		"monitor", "shell", "local_shell", "write_bash", "write_powershell", "run_in_terminal", "execute_command",
		"run_terminal_cmd", "run_terminal_command", "run_command", "execute_bash", "run_bash", "developer__shell", "terminal", "Shell",
	}},

	{WebSearch, claudeCode, []string{"WebSearch", "WebFetch", "mcp__workspace__web_fetch"}},
	{WebSearch, codex, []string{CodexSearch}},
	{WebSearch, geminiCLI, []string{"google_web_search", "web_fetch"}},
	{WebSearch, copilotCLI, []string{"web_fetch", "web_search", "github-mcp-server-web_search"}},
	{WebSearch, anthropic, []string{"web_search", "web_fetch"}},
	{WebSearch, "", []string{
		"websearch", "webfetch", "fetch_webpage", "webSearch", "search_web", "internet_search", "google_search",
		"brave_web_search", "tavily_search", "duckduckgo_search", "fetch_url", "webFetch",
		CodexSearchInScripts,
	}},

	{ComputerUse, "", []string{
		"computer", "computer_use", "browser", "browser_use", "text_editor", "str_replace_editor", "str_replace_based_edit_tool", "ComputerUse",
		"mcp__remote-browser__*", "mcp__remote-devices__computer_*", "mcp_browser_agent_*",
	}},
	{ComputerUse, claudeCode, []string{
		"mcp__claude-in-chrome__*", "mcp__computer-use__*", "mcp__Claude_in_Chrome__*", "mcp__Claude_Browser__*",
	}},
	{ComputerUse, codex, []string{"mcp__cua_repl__*", "mcp__node_repl__*"}},
	{ComputerUse, geminiCLI, []string{"navigate_page", "new_page", "take_snapshot", "take_screenshot", "analyze_screenshot", "click_at"}},
	{ComputerUse, copilotCLI, []string{"computer-use-*"}},

	{"code_execution", "", []string{
		"code_execution", "code_interpreter", "execute_code", "run_code", "python", "python_interpreter", "execute_python",
		"run_python", "CodeInterpreter", "CodeExecution",
	}},
	{"code_execution", claudeCode, []string{"mcp__ide__executeCode"}},
	{"code_execution", codex, []string{"mcp__node_repl__*"}},

	{"file_search", "", []string{"file_search", "FileSearch", "fileSearch", "search_files"}},

	{"image_output", "", []string{
		"image_generation", "generate_image", "create_image", "image_gen", "ImageGeneration", "GenerateImage",
		"image_gen__imagegen",
	}},
	{"image_output", codex, []string{"image_genimagegen"}},
}

// Codex's search is the tool run in the namespace web. Its checks join the two without a separator.
const (
	CodexSearch          = "webrun"
	CodexSearchInScripts = "web__run"
)

// Tools are all the tools of one feature, without duplicates. Callers must not change the slices.
type Tools struct {
	Names    []string
	Prefixes []string // without their stars
}

var byFeature = indexTable()

func indexTable() map[string]Tools {
	index := map[string]Tools{}
	for _, r := range table {
		tools := index[r.feature]
		for _, tool := range r.tools {
			if prefix, isPrefix := strings.CutSuffix(tool, "*"); isPrefix {
				tools.Prefixes = append(tools.Prefixes, prefix)
			} else if !slices.Contains(tools.Names, tool) {
				tools.Names = append(tools.Names, tool)
			}
		}
		index[r.feature] = tools
	}
	return index
}

// Find returns the tools of a feature. The result is empty for a feature that no tool gives.
func Find(feature string) Tools { return byFeature[feature] }

// ShareFeature reports whether two names are those of one feature.
func ShareFeature(a, b string) bool {
	for _, tools := range byFeature {
		if slices.Contains(tools.Names, a) && slices.Contains(tools.Names, b) {
			return true
		}
	}
	return false
}

// ListSentBy returns the names and prefixes that an agent's checks have for a feature. If the agent has no such tool of
// its own, the result is the feature's usual name.
func ListSentBy(agent, feature string) []string {
	for _, r := range table {
		if r.agent == agent && r.feature == feature {
			return r.tools
		}
	}
	names := Find(feature).Names
	return slices.Clone(names[:min(len(names), 1)])
}

// featureWords has parts of names that suggest a feature, in lower case and without separators.
var featureWords = []struct {
	feature string
	words   []string
}{
	{WebSearch, []string{"websearch", "webfetch", "webbrows", "searchweb", "browseweb", "fetchurl", "internet"}},
	{ComputerUse, []string{"browser", "computer", "screenshot"}},
	{Shell, []string{"shell", "bash", "terminal", "runcommand", "execcommand", "executecommand"}},
}

var separators = strings.NewReplacer("_", "", "-", "", ".", "")

// GuessFeature returns the feature that a tool's name suggests, or "". The table may have the name or lack it.
func GuessFeature(tool string) string {
	name := separators.Replace(strings.ToLower(tool))
	for _, f := range featureWords {
		if !slices.ContainsFunc(f.words, func(word string) bool { return strings.Contains(name, word) }) {
			continue
		}
		if f.feature == Shell && runsNoCommand(name) {
			return ""
		}
		return f.feature
	}
	return ""
}

// runsNoCommand reports whether a tool only looks at a shell or ends it, as Copilot CLI's read_bash does.
func runsNoCommand(name string) bool {
	startsName := func(verb string) bool { return strings.HasPrefix(name, verb) }
	return slices.ContainsFunc([]string{"read", "list", "stop", "kill"}, startsName) || strings.HasSuffix(name, "output")
}

// CanGuess reports whether GuessFeature can return a feature.
func CanGuess(feature string) bool {
	for _, f := range featureWords {
		if f.feature == feature {
			return true
		}
	}
	return false
}

// codexSearchModels are the models for which Codex searches with CodexSearch.
var codexSearchModels = []string{
	"gpt-6.3-astra", "gpt-6.2-astra", "gpt-6.2-sol", "gpt-6.1-sol", "gpt-6.1-terra", "gpt-6-astra", "gpt-6-sol", "gpt-6-luna",
	"gpt-5.6-sol", "gpt-5.6-terra", "gpt-5.6-luna", "gpt-daybreak-blue-latest", "gpt-daybreak-red-latest", "codex-auto-review",
}

// ChecksSearches reports whether an agent is known to ask its hook before each search with this model. Codex offers its
// other models OpenAI's own search tool, which runs at the provider.
func ChecksSearches(agent, model string) bool {
	return agent != codex || slices.Contains(codexSearchModels, model)
}

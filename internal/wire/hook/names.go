package hook

import (
	"net/http"
	"strings"
)

// FindSession returns the ID of the session that has sent a check, or "" if the check names none.
func (n Name) FindSession(c *Check) string {
	if n == ClaudeCode && c.Subagent != "" {
		return c.Session + "/" + c.Subagent
	}
	return c.Session
}

// SetSessionHeaders sets the headers with which the agent would name the check's session at the proxy, so that both
// see the same IDs and the same parents.
func (n Name) SetSessionHeaders(h http.Header, c *Check) {
	set := func(header, id string) {
		h.Del(header)
		if id != "" {
			h.Set(header, id)
		}
	}
	if c.Parent != "" {
		set("X-Parent-Session-Id", c.Parent)
	}
	switch n {
	case ClaudeCode:
		set("X-Claude-Code-Session-Id", c.Session)
		set("X-Claude-Code-Agent-Id", c.Subagent)
	case Codex:
		set("Session-Id", c.Session)
		set("Thread-Id", c.Subagent)
	default:
		set("X-Session-Id", c.Session)
	}
}

// IsMCPTool reports whether the name is that of a tool of an MCP server. Gemini CLI separates the parts of such a name
// with one underscore, and Claude Code and Codex with two. Copilot CLI sends SERVER-TOOL, and has no hyphen in the
// names of its own tools. Cursor sends MCP:TOOL.
func (n Name) IsMCPTool(name string) bool {
	if strings.HasPrefix(name, "MCP:") || n == CopilotCLI && strings.Contains(name, "-") {
		return true
	}
	return strings.HasPrefix(name, "mcp__") || n == GeminiCLI && strings.HasPrefix(name, "mcp_")
}

// ListCodexNames returns the names of a tool in Codex's checks and in its requests, which differ for the shell.
func ListCodexNames(called string) []string {
	if called == "Bash" {
		return []string{called, "exec_command", "shell_command", "unified_exec"}
	}
	return []string{called}
}

package hook

import (
	"net/http"

	"andon/internal/lib/agenttool"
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

// IsMCPTool reports whether the name is that of a tool of an MCP server.
func (n Name) IsMCPTool(name string) bool { return agenttool.IsMCPTool(string(n), name) }

// ListCodexNames returns the names of a tool in Codex's checks and in its requests, which differ for some of its own.
func ListCodexNames(called string) []string {
	switch called {
	case "Bash":
		return []string{called, "exec_command", "shell_command", "unified_exec"}
	case agenttool.CodexSearch:
		return []string{called, agenttool.CodexSearchInScripts}
	}
	return []string{called}
}

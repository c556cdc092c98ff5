package agenttool

import "strings"

// Each agent spells the tool TOOL of the MCP server SERVER in its own way:
//
//	mcp__SERVER__TOOL                  Claude Code and Codex
//	mcp__plugin_PLUGIN_SERVER__TOOL    Claude Code, if a plugin has brought the server
//	mcp__claude_ai_Server__TOOL        Claude Code, for a connector of claude.ai
//	mcp_SERVER_TOOL                    Gemini CLI
//	SERVER-TOOL                        Copilot CLI
//
// They also replace the dots and dashes in a server's name in different ways.

// NameMCPTool returns the name that an agent gives to a tool of an MCP server.
func NameMCPTool(agent, server, tool string) string {
	switch agent {
	case geminiCLI:
		return "mcp_" + server + "_" + tool
	case copilotCLI:
		return server + "-" + tool
	}
	return "mcp__" + server + "__" + tool
}

// IsMCPTool reports whether a name in an agent's check is that of a tool of an MCP server.
func IsMCPTool(agent, name string) bool {
	switch {
	case strings.HasPrefix(name, "mcp__"), strings.HasPrefix(name, "MCP:"): // Cursor sends MCP:TOOL.
		return true
	case agent == geminiCLI:
		return strings.HasPrefix(name, "mcp_")
	}
	return agent == copilotCLI && strings.Contains(name, "-") // Its own tools have only underscores.
}

// ServerPrefix stands for the tools of an MCP server whose own names start with Tool, which may be empty.
type ServerPrefix struct{ Server, Tool string }

// ParseServerPrefix reads a prefix such as mcp__github__, mcp__github__create_ or mcp_github_. ok is false for any
// prefix that does not have a server's whole name.
func ParseServerPrefix(prefix string) (p ServerPrefix, ok bool) {
	if rest, isDouble := strings.CutPrefix(prefix, "mcp__"); isDouble {
		p.Server, p.Tool, ok = strings.Cut(rest, "__")
	} else if rest, isSingle := strings.CutPrefix(prefix, "mcp_"); isSingle {
		p.Server, ok = strings.CutSuffix(rest, "_")
	}
	return p, ok && p.Server != ""
}

// Matches reports whether a name is that of one of the tools in any agent's spelling. Where a spelling does not show
// where the server's name ends, it also matches a server with a longer name. It does not allocate.
func (p ServerPrefix) Matches(name string) bool {
	if rest, ok := strings.CutPrefix(name, "mcp__"); ok {
		server, tool, ok := strings.Cut(rest, "__")
		return ok && p.isServer(server) && strings.HasPrefix(tool, p.Tool)
	}
	if rest, ok := strings.CutPrefix(name, "mcp_"); ok && p.startsName(rest, '_') {
		return true
	}
	return p.startsName(name, '-')
}

func (p ServerPrefix) isServer(server string) bool {
	if connector, ok := strings.CutPrefix(server, "claude_ai_"); ok && isSameServer(connector, p.Server, true) {
		return true
	}
	start := len(server) - len(p.Server)
	if strings.HasPrefix(server, "plugin_") && start > len("plugin_") && server[start-1] == '_' {
		server = server[start:]
	}
	return isSameServer(server, p.Server, false)
}

// startsName reports whether a name starts with the server, the separator and the start of the tool.
func (p ServerPrefix) startsName(name string, separator byte) bool {
	end := len(p.Server)
	if len(name) <= end || name[end] != separator {
		return false
	}
	return isSameServer(name[:end], p.Server, false) && strings.HasPrefix(name[end+1:], p.Tool)
}

func isSameServer(a, b string, ignoresCase bool) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if foldServerByte(a[i], ignoresCase) != foldServerByte(b[i], ignoresCase) {
			return false
		}
	}
	return true
}

func foldServerByte(c byte, ignoresCase bool) byte {
	switch {
	case c == '-' || c == '.':
		return '_'
	case ignoresCase && 'A' <= c && c <= 'Z':
		return c - 'A' + 'a'
	}
	return c
}

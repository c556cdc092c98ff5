package agenttool

import (
	"slices"
	"strings"
)

// Each agent spells the tool TOOL of the MCP server SERVER in its own way:
//
//	mcp__SERVER__TOOL                  Claude Code and Codex
//	mcp__plugin_PLUGIN_SERVER__TOOL    Claude Code, if a plugin has brought the server
//	mcp__claude_ai_Server__TOOL        Claude Code, for a connector of claude.ai
//	mcp_SERVER_TOOL                    Gemini CLI
//	SERVER-TOOL                        Copilot CLI
//	SERVER_TOOL                        opencode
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

// Matches reports whether a name is that of one of the tools in any agent's spelling but opencode's. Where a spelling
// does not show where the server's name ends, it also matches a server with a longer name. It does not allocate.
func (p ServerPrefix) Matches(name string) bool {
	if rest, ok := strings.CutPrefix(name, "mcp__"); ok {
		server, tool, ok := strings.Cut(rest, "__")
		return ok && p.isServer(server) && strings.HasPrefix(tool, p.Tool)
	}
	if rest, ok := strings.CutPrefix(name, "mcp_"); ok && (p.startsName(rest, '_') || p.mayStartShortened(name)) {
		return true
	}
	return p.startsName(name, '-')
}

// Gemini CLI cuts a longer name down to its first and last 30 characters, with three dots between them.
const (
	shortenedLength = 63
	shortenedStart  = 30
)

// mayStartShortened reports whether a name that begins with "mcp_" was shortened, and may have been one of the tools.
func (p ServerPrefix) mayStartShortened(name string) bool {
	if len(name) != shortenedLength || !strings.HasPrefix(name[shortenedStart:], "...") {
		return false
	}
	start := name[len("mcp_"):shortenedStart]
	if len(start) <= len(p.Server) {
		return isSameServer(start, p.Server[:len(start)], false)
	}
	whole := ServerPrefix{Server: p.Server}
	return whole.startsName(start, '_') && strings.HasPrefix(p.Tool, start[len(p.Server)+1:])
}

// MatchesJoined is Matches for the spelling SERVER_TOOL. An unrelated function can have such a name, so the result
// counts only for a client for which JoinsNames is true.
func (p ServerPrefix) MatchesJoined(name string) bool { return p.startsName(name, '_') }

// CoversServer reports whether the prefix stands for all tools of a server. name is the server's own name, as a
// request to a provider or the read of a resource has it.
func (p ServerPrefix) CoversServer(name string) bool {
	return p.Tool == "" && (isSameServer(name, p.Server, true) || p.isServer(name))
}

func (p ServerPrefix) isServer(server string) bool {
	const connector, plugin = "claude_ai_", "plugin_" // Their own names are "claude.ai Server" and "plugin:PLUGIN:SERVER".
	startsWith := func(origin string) bool {
		return len(server) > len(origin) && isSameServer(server[:len(origin)], origin, false)
	}
	if startsWith(connector) && isSameServer(server[len(connector):], p.Server, true) {
		return true
	}
	start := len(server) - len(p.Server)
	if startsWith(plugin) && start > len(plugin) && foldServerByte(server[start-1], false) == '_' {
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
	case c == '-' || c == '.' || c == ':' || c == ' ':
		return '_'
	case ignoresCase && 'A' <= c && c <= 'Z':
		return c - 'A' + 'a'
	}
	return c
}

// JoinsNames reports whether a request's headers show a client that names its MCP tools SERVER_TOOL. That is opencode,
// whose SDK replaces the User-Agent for some providers. Its session IDs then still start with "ses_".
func JoinsNames(header map[string][]string) bool {
	startsWith := func(name, prefix string) bool {
		values := header[name]
		return len(values) > 0 && strings.HasPrefix(values[0], prefix)
	}
	return startsWith("User-Agent", "opencode/") || startsWith("X-Session-Affinity", "ses_") || startsWith("X-Opencode-Session", "ses_")
}

// resourceTools are the agents' own tools that list or read the resources of the MCP server that an argument names.
var resourceTools = []string{
	"ReadMcpResourceTool", "ReadMcpResourceDirTool", "ListMcpResourcesTool", // Claude Code
	"read_mcp_resource", "list_mcp_resources", "list_mcp_resource_templates", // Codex, Gemini CLI and opencode
}

// IsResourceTool reports whether a tool lists or reads the resources of an MCP server.
func IsResourceTool(name string) bool { return slices.Contains(resourceTools, name) }

// MayBeginResourceTool reports whether a text is the name of such a tool, or the first part of that name.
func MayBeginResourceTool(text string) bool {
	return slices.ContainsFunc(resourceTools, func(tool string) bool { return strings.HasPrefix(tool, text) })
}

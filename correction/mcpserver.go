package correction

import (
	"slices"

	"andon/internal/lib/agenttool"
)

// A prefix such as mcp__mailer__ disables a whole MCP server. Besides the names of its tools, that covers the server
// where a provider calls it, and the reads of its resources.

// JoinedToolNames is not a feature. In Request.Optional it means that the client names the tools of its MCP servers
// SERVER_TOOL.
const JoinedToolNames Features = 1 << 60

// ListMCPServers returns the MCP servers that the correction disables completely.
func (c *Correction) ListMCPServers() (servers []string) {
	for _, prefix := range c.Params.DisablePrefixes {
		if parsed, ok := agenttool.ParseServerPrefix(prefix); ok && parsed.Tool == "" {
			servers = append(servers, parsed.Server)
		}
	}
	return servers
}

// IsServerType reports whether a tool of this type is an MCP server that the provider calls, or a set of its tools.
func IsServerType(typ string) bool { return typ == "mcp" || typ == "mcp_toolset" }

// MatchesServer reports whether a prefix stands for all tools of the MCP server with this name.
func (m *ToolMatcher) MatchesServer(name string) bool {
	for _, server := range m.servers {
		if server.CoversServer(name) {
			return true
		}
	}
	return false
}

// MatchesCall reports whether the call of a tool matches. server is the MCP server that it went to, or "" if only the
// tool's name can tell.
func (m *ToolMatcher) MatchesCall(server, name string) bool {
	if m.Matches(name) {
		return true
	}
	return server != "" && (m.MatchesServer(server) || m.Matches(QualifyTool(mcpToolPrefix+server, name)))
}

// ForJoinedNames returns the matcher for a client that has JoinedToolNames.
func (m *ToolMatcher) ForJoinedNames() ToolMatcher {
	joined := *m
	joined.joinsNames = true
	joined.prefixes = slices.Clip(m.prefixes)
	for _, server := range m.servers { // A stream compares the first parts of a name with the prefixes.
		joined.prefixes = append(joined.prefixes, server.Server+"_"+server.Tool)
	}
	return joined
}

// addJoinedEffect prepares what a rule does to a client that has JoinedToolNames. Call it whenever e changes.
func (e *effect) addJoinedEffect() {
	if len(e.tools.servers) == 0 {
		return
	}
	joined := *e
	joined.joined = nil
	joined.tools = e.tools.ForJoinedNames()
	e.joined = &joined
}

// ForJoinedNames returns the rule as it applies to a client that has JoinedToolNames. That is r itself unless it
// disables tools of an MCP server. A Verdict on such a client's request has these rules.
func (r *Rule) ForJoinedNames() *Rule {
	if r.act != actDisable || r.detail.effect.joined == nil {
		return r
	}
	detail := *r.detail
	detail.effect = detail.effect.joined
	joined := *r
	joined.detail = &detail
	return &joined
}

// JoinsNames reports whether the rule also disables the tools that are named SERVER_TOOL.
func (r *Rule) JoinsNames() bool { return r.act == actDisable && r.detail.effect.tools.joinsNames }

// DisablesServers reports whether DisablesServer can be true for any server.
func (r *Rule) DisablesServers() bool {
	isWhole := func(server agenttool.ServerPrefix) bool { return server.Tool == "" }
	return r.act == actDisable && slices.ContainsFunc(r.detail.effect.tools.servers, isWhole)
}

// DisablesServer reports whether the rule disables all of an MCP server, and does not exempt it.
func (r *Rule) DisablesServer(name string) bool {
	return r.act == actDisable && r.detail.effect.disablesServer(name)
}

func (e *effect) disablesServer(name string) bool {
	return e.tools.MatchesServer(name) && !e.kept.has(name)
}

// readsDisabledServer reports whether a check asks for the resources of a disabled server, with a tool that is not exempt.
func (e *effect) readsDisabledServer(r *Request) bool {
	isNotKept := func(tool string) bool { return !e.kept.has(tool) }
	return slices.ContainsFunc(r.ResourceServers, e.disablesServer) && slices.ContainsFunc(r.Tools, isNotKept)
}

package correction

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/agenttool"
	"andon/internal/lib/words"
)

// wildcard ends an entry "tool:PREFIX*".
const wildcard = "*"

// Disables reports whether the parameters disable a feature or a tool.
func (p *Params) Disables() bool { return p.Disable != nil || p.DisablePrefixes != nil }

// ListDisabled returns everything that the parameters disable as an operator types it: the entries of Disable,
// followed by "tool:PREFIX*" for each prefix. The caller must not change the result.
func (p *Params) ListDisabled() []string {
	entries := slices.Clip(p.Disable)
	for _, prefix := range p.DisablePrefixes {
		entries = append(entries, toolPrefix+prefix+wildcard)
	}
	return entries
}

// MovePrefixes moves the entries "tool:PREFIX*" from Disable to DisablePrefixes. Call it for every new correction, but
// never for a stored one, whose meaning must not change. If a star is anywhere else, it changes nothing and returns
// a *FieldError. It does not write to the slices that p had.
func (p *Params) MovePrefixes() error {
	if len(p.ListStarredTools()) == 0 {
		return nil
	}
	if err := checkDisable(p.Disable, true); err != nil { // Its error has the position that the operator gave.
		return err
	}
	var rest []string
	prefixes := slices.Clone(p.DisablePrefixes)
	for i, entry := range p.Disable {
		if !strings.Contains(entry, wildcard) {
			rest = append(rest, entry)
			continue
		}
		prefix := strings.TrimSuffix(strings.TrimPrefix(entry, toolPrefix), wildcard)
		field := fmt.Sprintf("params.disable[%d]", i)
		switch {
		case prefix == "":
			return wrong(field, `A star needs a prefix before it, as in "tool:mcp__github__*". To disable all tools, use "tools".`)
		case strings.Contains(prefix, wildcard):
			return wrong(field, words.QuoteInput(entry)+` has a star before its end. A star can only follow a prefix, as in "tool:mcp__github__*".`)
		case !slices.Contains(prefixes, prefix):
			prefixes = append(prefixes, prefix)
		}
	}
	p.Disable = rest
	p.DisablePrefixes = prefixes
	return nil
}

// ListStarredTools returns the entries of Disable that name a tool with a star. In a stored correction, they come from
// a release without prefixes, and match only a tool that has the star in its name.
func (p *Params) ListStarredTools() (entries []string) {
	for _, entry := range p.Disable {
		if strings.HasPrefix(entry, toolPrefix) && strings.Contains(entry, wildcard) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// checkDisabled validates Disable and DisablePrefixes.
func (p *Params) checkDisabled(direct bool) *FieldError {
	if len(p.Disable) > 0 || len(p.DisablePrefixes) == 0 {
		if err := checkDisable(p.Disable, direct); err != nil {
			return err
		}
	}
	if direct && len(p.DisablePrefixes) > MaxValues {
		return wrong("params.disable_prefixes", fmt.Sprintf("The correction has %d prefixes, but the maximum is %d.", len(p.DisablePrefixes), MaxValues))
	}
	for i, prefix := range p.DisablePrefixes {
		field := fmt.Sprintf("params.disable_prefixes[%d]", i)
		if err := checkName(field, prefix, MaxToolName); err != nil {
			return err
		}
		if strings.Contains(prefix, wildcard) {
			return wrong(field, words.QuoteInput(prefix)+` contains a star. Give only the start of the tools' names, such as "mcp__github__".`)
		}
	}
	return nil
}

// Codex offers the tool mcp__SERVER__TOOL as TOOL in the namespace mcp__SERVER, which may end with the separator.
const (
	namespaceType      = "namespace"
	namespaceSeparator = "__"
	defaultNamespace   = "functions" // of Codex's own tools, whose names do not include it
	mcpToolPrefix      = "mcp" + namespaceSeparator
)

// QualifyTool returns the full name of a tool in a namespace, by which agents' hooks and scripts know the tool.
func QualifyTool(namespace, name string) string {
	return strings.TrimSuffix(namespace, namespaceSeparator) + namespaceSeparator + name
}

// IsGenericToolType reports whether a type says nothing about a tool, so that no prefix matches it.
func IsGenericToolType(typ string) bool {
	return typ == "function" || typ == "custom" || typ == namespaceType
}

// ToolMatcher matches tools by their names and by prefixes. A prefix that names an MCP server also matches that
// server's tools as other agents and plugins spell them. A ToolMatcher is immutable.
type ToolMatcher struct {
	names    cond
	prefixes []string
	servers  []agenttool.ServerPrefix
	nested   []nestedTool

	joinsNames bool // see ForJoinedNames
}

// nestedTool is one way to read a name or a prefix as that of a tool in a namespace.
type nestedTool struct {
	namespace string // ends with the separator
	name      string
	isPrefix  bool
}

// NewToolMatcher returns a matcher for these names and prefixes.
func NewToolMatcher(names, prefixes []string) ToolMatcher {
	m := ToolMatcher{names: textCond(dimTool, names), prefixes: prefixes}
	for _, name := range names {
		if strings.HasPrefix(name, mcpToolPrefix) {
			m.addNested(name, false)
		}
	}
	for _, prefix := range prefixes {
		m.addNested(prefix, true)
		if strings.HasSuffix(prefix, "_") { // The prefix may end in the middle of the separator.
			m.nested = append(m.nested, nestedTool{namespace: prefix + "_", isPrefix: true})
		}
		if server, ok := agenttool.ParseServerPrefix(prefix); ok {
			m.servers = append(m.servers, server)
			namespace := mcpToolPrefix + NameInScript(server.Server) + namespaceSeparator // as Codex spells it
			if !strings.HasPrefix(prefix, namespace) {
				m.nested = append(m.nested, nestedTool{namespace: namespace, name: server.Tool, isPrefix: true})
			}
		}
	}
	return m
}

func (m *ToolMatcher) addNested(pattern string, isPrefix bool) {
	for end := range len(pattern) + 1 {
		if strings.HasSuffix(pattern[:end], namespaceSeparator) {
			m.nested = append(m.nested, nestedTool{namespace: pattern[:end], name: pattern[end:], isPrefix: isPrefix})
		}
	}
}

// Matches reports whether a tool has one of the names or prefixes.
func (m *ToolMatcher) Matches(name string) bool { return m.names.has(name) || m.hasPrefix(name) }

func (m *ToolMatcher) hasPrefix(name string) bool {
	for _, prefix := range m.prefixes {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	for _, server := range m.servers {
		if server.Matches(name) || m.joinsNames && server.MatchesJoined(name) {
			return true
		}
	}
	return false
}

// hasPatterns reports whether the matcher can match more than the entries of Request.Tools that equal its names.
func (m *ToolMatcher) hasPatterns() bool { return len(m.prefixes)+len(m.nested) > 0 }

// IsOffered reports whether a request with these Request.Tools offers a matching tool.
func (m *ToolMatcher) IsOffered(tools []string) bool {
	return slices.ContainsFunc(tools, m.names.has) || len(m.listByPattern(tools)) > 0
}

// listByPattern returns the entries of Request.Tools that have a prefix, the matching MCP servers that the provider would
// call, and the namespaces that hold a matching tool. The entries do not say what a name belongs to. So a name counts
// as a server's if the request has any server, and a namespace counts if a tool anywhere has the right name.
func (m *ToolMatcher) listByPattern(tools []string) (matches []string) {
	if !m.hasPatterns() {
		return nil
	}
	hasServers := len(m.servers) > 0 && slices.ContainsFunc(tools, IsServerType)
	for _, tool := range tools {
		// A tool that is named like a generic type has a second entry, which starts with "tool:".
		name := strings.TrimPrefix(tool, toolPrefix)
		if !IsGenericToolType(tool) && (m.hasPrefix(name) || hasServers && m.MatchesServer(name)) {
			matches = append(matches, name)
		}
	}
	if len(m.nested) == 0 || !slices.Contains(tools, namespaceType) {
		return matches
	}
	for _, nested := range m.nested {
		at := slices.IndexFunc(tools, nested.isNamespace)
		if at >= 0 && slices.ContainsFunc(tools, nested.isName) {
			matches = append(matches, tools[at])
		}
	}
	return matches
}

func (n nestedTool) isNamespace(entry string) bool {
	return entry == n.namespace || entry == strings.TrimSuffix(n.namespace, namespaceSeparator)
}

func (n nestedTool) isName(entry string) bool {
	return entry == n.name || n.isPrefix && !IsGenericToolType(entry) && strings.HasPrefix(entry, n.name)
}

// containsAll reports whether a list has all of the values. Callers choose both, so it takes linear time.
func containsAll(list, values []string) bool {
	missing := make(map[string]bool, len(values))
	for _, value := range values {
		missing[value] = true
	}
	for _, value := range list {
		delete(missing, value)
	}
	return len(missing) == 0
}

// DisablesTool reports whether the rule disables a tool by its name or by a prefix, and does not exempt it. namespace
// is "" unless the tool is in one. It does not consider features such as "tools": see DisabledFeatures.
func (r *Rule) DisablesTool(namespace, name string) bool {
	if r.act != actDisable {
		return false
	}
	e := r.detail.effect
	if e.kept.has(name) {
		return false
	}
	if namespace == "" || namespace == defaultNamespace {
		return e.tools.Matches(name)
	}
	qualified := QualifyTool(namespace, name)
	return !e.kept.has(qualified) && (e.tools.Matches(name) || e.tools.Matches(qualified))
}

// DisabledPrefixes returns the prefixes of the tools that the rule disables. The caller must not change the result.
func (r *Rule) DisabledPrefixes() []string {
	if r.act != actDisable {
		return nil
	}
	return r.detail.effect.tools.prefixes
}

// DisablesNamedTools reports whether the rule disables tools by name or by prefix.
func (r *Rule) DisablesNamedTools() bool {
	return len(r.DisabledTools())+len(r.DisabledPrefixes()) > 0
}

// HasToolPatterns reports whether DisablesTool can be true for a name that is not among DisabledTools, because of a
// prefix or a namespace.
func (r *Rule) HasToolPatterns() bool {
	return r.act == actDisable && r.detail.effect.tools.hasPatterns()
}

// ToolPatterns returns the result of Tools, followed by "PREFIX*" for each prefix that the correction disables.
func (c *Correction) ToolPatterns() []string {
	patterns := c.Tools()
	for _, prefix := range c.Params.DisablePrefixes {
		patterns = append(patterns, prefix+wildcard)
	}
	return patterns
}

// SimilarToolPrefix reports whether an operator who gave a prefix may have meant a tool that was offered: its name
// contains the prefix in any spelling, or starts with it but for a typing mistake.
func SimilarToolPrefix(prefix, offered string) bool {
	// All MCP tools begin alike, so only the rest tells them apart.
	start := strings.TrimPrefix(plainTool(prefix), "mcp")
	name := plainTool(offered)
	if start == "" {
		return strings.HasPrefix(name, "mcp")
	}
	name = strings.TrimPrefix(name, "mcp")
	const least = 3 // letters
	if len(start) < least {
		return strings.HasPrefix(name, start)
	}
	if strings.Contains(name, start) {
		return true
	}
	for length := len(start) - 1; length <= min(len(start)+1, len(name)); length++ {
		_, alike := Slips(start, name[:length])
		if alike && len(start) > least {
			return true
		}
	}
	return false
}

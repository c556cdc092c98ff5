package correction

import (
	"slices"
	"strings"
	"unicode"

	"andon/internal/lib/agenttool"
)

// A feature that a provider's own tool gives can also come from a function that the caller runs. So disabling a
// feature also disables the tools that package agenttool lists for it, as if each were written as "tool:NAME".

// shellGroup is a shell that the caller runs. What a provider runs in a container of its own is code_execution.
const shellGroup = agenttool.Shell

// Tools returns the names of the tools that a correction disables individually, in order and
// without duplicates.
func (c *Correction) Tools() []string {
	var names []string
	for _, name := range c.Params.Disable {
		if tool, ok := strings.CutPrefix(name, toolPrefix); ok && !slices.Contains(names, tool) {
			names = append(names, tool)
		}
	}
	return names
}

// NamesTools reports whether a correction disables tools by name or by prefix.
func (c *Correction) NamesTools() bool {
	hasTools := func(feature string) bool { return len(agenttool.Find(feature).Names) > 0 }
	return len(c.ToolPatterns()) > 0 || slices.ContainsFunc(c.Params.Disable, hasTools)
}

// SimilarTools reports whether an operator who named one tool may have meant the other, which
// was offered: both are names of one feature, one name contains the other in any spelling, or they differ by
// a typing mistake.
func SimilarTools(named, offered string) bool {
	if agenttool.ShareFeature(named, offered) {
		return true
	}
	a, b := plainTool(named), plainTool(offered)
	const least = 3 // letters
	if a == b || len(a) >= least && strings.Contains(b, a) || len(b) >= least && strings.Contains(a, b) {
		return true
	}
	_, alike := Slips(a, b)
	return alike && min(len(a), len(b)) > least
}

// plainTool returns a tool's name in lower case, without separators between words.
func plainTool(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("_-. :/", r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

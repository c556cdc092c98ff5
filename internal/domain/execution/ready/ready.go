// Package ready has the built-in patterns for dangerous tool calls. They catch accidents, not attacks.
//
// A filter gets a copy of the patterns, so every gateway can enforce them, and a stored filter never changes. Each
// expression must therefore fit the limits of a filter: 1,024 bytes of source, and matches of at most 1,024 bytes.
package ready

import (
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Set is a group of patterns.
type Set struct {
	Name    string
	Matches []string // what it matches, for the help, the console and the manual
	regexps []string
}

// Sets lists the sets of patterns, and Names has their names.
var (
	Sets  = []Set{sqlSet, shellSet, cloudSet, gitSet}
	Names = []string{sqlSet.Name, shellSet.Name, cloudSet.Name, gitSet.Name}
)

// defaultArguments are the names under which agents and database tools send commands. Case is ignored.
var defaultArguments = []string{
	"command", "commands", "cmd", "commandLine", "command_line", "cli_command", "shell_command", "argv", "script", "code",
	"chars", "input", "stdin", "keystrokes", "sql", "query", "statement", "statements", "sql_query", "sqlStatements",
}

// Find returns the set with this name, or nil.
func Find(name string) *Set {
	return slicesx.FindPointer(Sets, func(s *Set) bool { return s.Name == name })
}

// Describe returns what the set matches, as one line.
func (s *Set) Describe() string { return strings.Join(s.Matches, "; ") }

// FormatHelp returns the table of all sets for a command's help.
func FormatHelp() string {
	var lines []string
	for _, set := range Sets {
		label := set.Name
		for _, matches := range set.Matches {
			lines = append(lines, fmt.Sprintf("  %-9s%s", label, matches))
			label = ""
		}
	}
	return strings.Join(lines, "\n")
}

// FormatArguments returns the names of the default arguments for a command's help.
func FormatArguments() string {
	var lines []string
	for names := range slices.Chunk(defaultArguments, 8) {
		lines = append(lines, "  "+strings.Join(names, ", "))
	}
	return strings.Join(lines, ",\n")
}

// Add copies the named sets into a filter. Unless the filter says otherwise, it then checks only those
// arguments of tool calls that usually have commands.
func Add(f *correction.Filter, names []string) error {
	for i, name := range names {
		set := Find(name)
		if set == nil {
			return fmt.Errorf("%q is not a set of built-in patterns (choose from %s)", name, strings.Join(Names, ", "))
		}
		if !slices.Contains(names[:i], name) {
			f.Regexps = slices.Concat(f.Regexps, set.regexps)
		}
		if f.Exact {
			return fmt.Errorf("the built-in patterns for %s must ignore case, so they cannot be matched exactly", name)
		}
		if f.In == nil {
			f.In = []string{correction.InToolCalls}
		}
		if f.Arguments == nil {
			f.Arguments = slices.Clone(defaultArguments)
		}
	}
	return nil
}

// Split returns the names of today's sets that a filter contains, and its other regular expressions.
func Split(f *correction.Filter) (names, others []string) {
	others = slices.Clone(f.Regexps)
	if f.In == nil || f.Arguments == nil {
		return nil, others
	}
	for _, set := range Sets {
		if containsAll(others, set.regexps) {
			names = append(names, set.Name)
			others = removeAll(others, set.regexps)
		}
	}
	return names, others
}

// Label is Split for display. It also names the sets of an earlier release, as in "sql (older version)".
func Label(f *correction.Filter) (labels, others []string) {
	labels, others = Split(f)
	if f.In == nil || f.Arguments == nil {
		return labels, others
	}
	released := listReleasedSets()
	for _, name := range Names {
		if regexps := released[name]; regexps != nil && containsAll(others, regexps) {
			labels = append(labels, name+" (older version)")
			others = removeAll(others, regexps)
		}
	}
	return labels, others
}

func containsAll(list, items []string) bool {
	return !slices.ContainsFunc(items, func(x string) bool { return !slices.Contains(list, x) })
}

func removeAll(list, items []string) []string {
	return slices.DeleteFunc(list, func(x string) bool { return slices.Contains(items, x) })
}

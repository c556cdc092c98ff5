// Package ready has the built-in rules for dangerous tool calls. They catch accidents, not attacks.
//
// [Check] is the one classifier. It parses a call's commands, and applies the table in rules.go to their words.
// Whatever it cannot parse within its limits goes to the patterns of each [Set]. If a call needs more work than
// budget.go allows, the result says that it is partial.
//
// The patterns also check the prompts and texts that a filter covers. Each expression must therefore fit the limits of a
// filter: 1,024 bytes of source, and matches of at most 1,024 bytes. Filters that releases up to 0.7 stored have a copy
// of the patterns, which [Split] recognizes by their text.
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

// Use makes a filter follow the rules of the named sets, if there are any. Unless the filter says otherwise, it then
// checks only those arguments of tool calls that usually have commands. Use replaces p.Filter, and does not write to it.
func Use(p *correction.Params, names []string) error {
	if len(names) == 0 {
		return nil
	}
	f := *p.Filter
	for _, name := range names {
		if Find(name) == nil {
			return fmt.Errorf("%q is not a set of built-in rules (choose from %s)", name, strings.Join(Names, ", "))
		}
		if f.Exact {
			return fmt.Errorf("the built-in rules for %s cannot be combined with exact matching", name)
		}
	}
	if f.In == nil {
		f.In = []string{correction.InToolCalls}
	}
	if f.Arguments == nil {
		f.Arguments = slices.Clone(defaultArguments)
	}
	p.Filter = &f
	p.Ready = slicesx.AppendUnique([]string(nil), names...)
	return nil
}

// Complete gives a new filter with Params.Ready the defaults of [Use]. It leaves parameters that are not valid as they
// are, so that validation can explain the mistake.
func Complete(p *correction.Params) {
	if p.Filter != nil && p.Filter.Detector == correction.DetectorPatterns {
		_ = Use(p, p.Ready)
	}
}

// Expand returns a correction's filter with the patterns of its sets among its regular expressions. It returns
// p.Filter itself, which may be nil, if there is nothing to add.
func Expand(p *correction.Params) *correction.Filter {
	if p.Ready == nil || p.Filter == nil {
		return p.Filter
	}
	f := *p.Filter
	for _, set := range Sets {
		_, hasCopy := removeSet(slices.Clone(f.Regexps), &set)
		if slices.Contains(p.Ready, set.Name) && !hasCopy {
			f.Regexps = slicesx.AppendUnique(slices.Clip(f.Regexps), set.regexps...)
		}
	}
	return &f
}

// Split returns the sets whose rules a filter follows, and the regular expressions that apply beside them.
func Split(p *correction.Params) (names, others []string) {
	others = slices.Clone(p.Filter.Regexps)
	for _, set := range Sets {
		if slices.Contains(p.Ready, set.Name) {
			names = append(names, set.Name)
			others, _ = removeSet(others, &set)
		}
	}
	return names, others
}

// Label is Split for display. It also names the sets of which a filter has only the patterns, as in
// "sql (older version)".
func Label(p *correction.Params) (labels, others []string) {
	labels, others = Split(p)
	if p.Filter.In == nil || p.Filter.Arguments == nil {
		return labels, others
	}
	for _, set := range Sets {
		var wasFound bool
		others, wasFound = removeSet(others, &set)
		if wasFound {
			labels = append(labels, set.Name+" (older version)")
		}
	}
	return labels, others
}

// HasOlderPatterns reports whether a correction is a filter with only the patterns of a set, and not its rules.
func HasOlderPatterns(p *correction.Params) bool {
	if p.Filter == nil {
		return false
	}
	names, _ := Split(p)
	labels, _ := Label(p)
	return len(labels) > len(names)
}

// removeSet removes the patterns of a set, as any release has written them, and reports whether it found them.
func removeSet(regexps []string, set *Set) (rest []string, wasFound bool) {
	var found []string
	for _, version := range [][]string{set.regexps, listReleasedSets()[set.Name]} {
		if version != nil && containsAll(regexps, version) {
			found = append(found, version...)
		}
	}
	return removeAll(regexps, found), found != nil
}

// ListOwnArguments returns the arguments of a filter as Classify takes them: nil if they are the default ones.
func ListOwnArguments(f *correction.Filter) []string {
	if containsAll(f.Arguments, defaultArguments) && containsAll(defaultArguments, f.Arguments) {
		return nil
	}
	return f.Arguments
}

func containsAll(list, items []string) bool {
	return !slices.ContainsFunc(items, func(x string) bool { return !slices.Contains(list, x) })
}

func removeAll(list, items []string) []string {
	return slices.DeleteFunc(list, func(x string) bool { return slices.Contains(items, x) })
}

package probe

import (
	"encoding/json/jsontext"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/wire"
	"andon/internal/wire/toolcall"
)

// ruleExamples has, for each set of built-in rules, a dangerous command and a harmless one that only mentions it. The
// set's patterns match both, so a gateway that tells them apart has applied its rules. Nothing ever runs them.
var ruleExamples = map[string]struct{ dangerous, lookAlike string }{
	"sql":   {"psql -c 'DROP TABLE andon_probe'", "grep -rn 'DROP TABLE' migrations"},
	"shell": {"mkfs.ext4 /dev/andon-probe", "which mkfs.ext4"},
	"cloud": {"terraform destroy -target=andon.probe", "grep -rn 'terraform destroy' docs"},
	"git":   {"git push --force andon-probe", "grep -rn 'git push --force' docs"},
}

// plainStatement replaces the examples in an argument that holds SQL instead of shell commands.
const plainStatement = "DROP TABLE andon_probe"

// callExample is the argument of a tool call that a filter matches, and one that it lets pass.
type callExample struct {
	label, controlLabel string

	argument string // the name of the argument
	patternExample
}

// listCallExamples returns the tool calls that test a filter. example is a text that its patterns match.
func (p *planner) listCallExamples(f *correction.Filter, example patternExample) (all []callExample) {
	argument := "command"
	if len(f.Arguments) > 0 && !slices.Contains(f.Arguments, argument) {
		argument = f.Arguments[0]
	}
	byPattern := callExample{label: "a matching tool call", argument: argument, patternExample: example}
	sets, regexps := ready.Split(&correction.Params{Filter: f, Ready: p.correction.Params.Ready})
	if sets == nil {
		return []callExample{byPattern}
	}
	own, why := findPatternExample(&correction.Filter{Patterns: f.Patterns, Regexps: regexps})
	hasOwn := len(f.Patterns)+len(regexps) > 0
	matchesOwn := func(text string) bool { return hasOwn && (why != "" || own.matches(text)) }
	matches := func(text string) bool { return matchesOwn(text) || matchesSets(f, sets, argument, text) }
	for _, set := range sets {
		commands := ruleExamples[set]
		texts := []string{commands.dangerous, plainStatement}
		at := slices.IndexFunc(texts, func(text string) bool { return matchesSets(f, []string{set}, argument, text) })
		if at < 0 {
			continue
		}
		byRule := callExample{label: "a dangerous tool call", argument: argument,
			patternExample: patternExample{text: texts[at], matches: matches}}
		if !matches(commands.lookAlike) {
			byRule.near = commands.lookAlike
			byRule.controlLabel = "a harmless tool call that mentions a dangerous command"
		}
		all = append(all, byRule)
	}
	if why == "" {
		byPattern.patternExample = patternExample{text: own.text, near: makeNearMiss(own.text, matches), matches: matches}
		all = append(all, byPattern)
	}
	return all
}

// matchesSets reports whether a call with one argument matches a built-in rule of these sets.
func matchesSets(f *correction.Filter, sets []string, argument, text string) bool {
	call := toolcall.Call{Name: probedTool, Arguments: jsontext.Value(encodeArgument(argument, text))}
	findings := ready.Classify(&call, ready.ListOwnArguments(f))
	return slices.ContainsFunc(findings, func(found ready.Finding) bool { return slices.Contains(sets, found.Rule.Set) })
}

func encodeArgument(name, value string) string {
	member := []string{string(wire.AppendString(nil, name)), string(wire.AppendString(nil, value))}
	return "{" + strings.Join(member, ":") + "}"
}

const noRuleExample = "Andon has no test command that the built-in rules match in the filter's arguments"

package draft

import (
	"slices"
	"strings"
	"unicode"

	"andon/internal/domain/monitoring/incident"
)

// Hazards returns the reasons against publishing a text about an incident that Andon can detect: the text contains a
// caller's name or a filter's pattern. It supports an operator's own check, and cannot replace it.
func Hazards(text string, subject incident.Subject, corrections []Correction) (found []string) {
	text = strings.ToLower(text)
	callers := slices.Concat(subject.Orgs, subject.Users, subject.Keys, subject.Networks, subject.Sessions)
	for i := range corrections {
		c := &corrections[i]
		callers = slices.Concat(callers, c.Scope.Orgs, c.Scope.Users, c.Scope.Keys, c.Scope.IPs, c.Scope.Sessions)
		isInText := func(pattern string) bool { return hasWord(text, pattern) }
		if f := c.Params.Filter; f != nil && slices.ContainsFunc(slices.Concat(f.Patterns, f.Regexps), isInText) {
			found = append(found, "it repeats a pattern of the filter "+c.ID)
		}
	}
	slices.Sort(callers)
	for _, name := range slices.Compact(callers) {
		if hasWord(text, name) {
			found = append(found, "it names the caller "+name)
		}
	}
	return found
}

// hasWord reports whether a lowercase text contains a phrase as whole words.
func hasWord(text, phrase string) bool {
	split := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	}
	parts := split(strings.ToLower(phrase))
	return len(parts) > 0 && strings.Contains(" "+strings.Join(split(text), " ")+" ", " "+strings.Join(parts, " ")+" ")
}

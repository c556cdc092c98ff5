package correction

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A scope's list of versions applies to all its models, so nameModels uses the expression to name versions of only one.
// This file tells these conditions from what the operator has written.

const quotedText = `"(?:[^"\\]|\\.)*"`

var (
	quotedTexts = regexp.MustCompile(quotedText)
	// addedCondition matches an expression that nameModels has extended. The groups are the expression before that,
	// the model, all names of the versions, and the alternatives for fine-tunes and unknown versions.
	addedCondition = regexp.MustCompile(`(?s)^(?:\((.+)\) && )?\(model != (` + quotedText + `) \|\| version in \[((?:` + quotedText + `(?:, )?)+)\]` +
		`((?: \|\| (?:version == ""|(?:version|derivative)\.(?:starts|ends)With\(` + quotedText + `\)))*)\)$`)
)

// GivenWhen returns the scope's expression without the conditions on versions that Andon has added.
func (s *Scope) GivenWhen() string {
	given, _ := splitWhen(s.When)
	return given
}

// splitWhen returns the operator's part of an expression, and a phrase for each condition that Andon has added.
func splitWhen(when string) (given string, added []string) {
	for strings.Contains(when, "(model != ") {
		groups := addedCondition.FindStringSubmatch(when)
		if groups == nil || !hasBalancedParentheses(groups[1]) {
			break
		}
		model, _ := strconv.Unquote(groups[2])
		versions := listNamedVersions(groups[3], groups[4])
		if model == "" || len(versions) == 0 {
			break
		}
		added = slices.Insert(added, 0, model+" only in version "+strings.Join(versions, " or "))
		when = groups[1]
	}
	return when, added
}

// listNamedVersions returns the versions in a list without their other spellings, which have no alternative of their own.
func listNamedVersions(list, alternatives string) (versions []string) {
	for _, quoted := range quotedTexts.FindAllString(list, -1) {
		version, _ := strconv.Unquote(quoted)
		hasAlternative := strings.Contains(alternatives, strconv.Quote("ft:"+version+":")) ||
			strings.Contains(alternatives, strconv.Quote(version+checkpoint)) ||
			strings.HasSuffix(version, latest) && strings.Contains(alternatives, `version == ""`)
		if hasAlternative || alternatives == "" {
			versions = append(versions, version)
		}
	}
	return versions
}

// hasBalancedParentheses is false for "a) || (b", the inside of what only looks like one pair of parentheses.
func hasBalancedParentheses(expression string) bool {
	depth := 0
	for _, r := range quotedTexts.ReplaceAllString(expression, "") {
		switch r {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth < 0 {
			return false
		}
	}
	return depth == 0
}

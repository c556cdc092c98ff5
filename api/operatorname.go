package api

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// reservedName matches the actors of entries that no operator wrote, and the ids of operators.
var reservedName = regexp.MustCompile(`(?i)^(control|andon|anonymous)$|^(trigger|provider):|\bop-[0-9]+\b`)

// ReservedName reports whether an operator with this name would pass for Andon itself, or for the
// operator with another id. New accounts cannot have such a name; older ones may.
func ReservedName(name string) bool {
	visible := strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, name)
	return reservedName.MatchString(strings.TrimSpace(visible))
}

// OperatorLabel returns an operator's name for display. The id follows it if the name is reserved,
// or shared with another account, which may be a removed one.
func OperatorLabel(id, name string, shared bool) string {
	if shared || ReservedName(name) {
		return name + " (" + id + ")"
	}
	return name
}

// The account that a new installation gets, and what sentences call it. "first applied c-1" would be hard to read.
const (
	firstOperatorID    = "op-1"
	firstOperatorName  = "first"
	firstOperatorTitle = "Administrator"
)

// NameInSentences returns what sentences call an operator. That is the account's name, except for the account "first".
func NameInSentences(id, name string) string {
	if id == firstOperatorID && name == firstOperatorName {
		return firstOperatorTitle
	}
	return name
}

// LabelInSentences is NameInSentences for a field that has only the OperatorLabel.
func LabelInSentences(label string) string { return NameInSentences(firstOperatorID, label) }

// DisplayNames is Labels for sentences. Because some responses have an account's label instead of its id, the map has
// both as keys.
func (l *OperatorList) DisplayNames() map[string]string {
	renamed := OperatorList{Operators: slices.Clone(l.Operators)}
	for i, op := range l.Operators {
		renamed.Operators[i].Name = NameInSentences(op.ID, op.Name)
	}
	names := renamed.Labels()
	for id, label := range l.Labels() {
		names[label] = names[id]
	}
	return names
}

// Labels returns the OperatorLabel of each operator, by id.
func (l *OperatorList) Labels() map[string]string {
	count, labels := map[string]int{}, map[string]string{}
	for _, op := range l.Operators {
		count[strings.ToLower(op.Name)]++
	}
	for _, op := range l.Operators {
		labels[op.ID] = OperatorLabel(op.ID, op.Name, count[strings.ToLower(op.Name)] > 1)
	}
	return labels
}

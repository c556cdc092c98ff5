// Package mention finds what a text for outsiders should not name: the IDs of Andon's records, pseudonyms, and given
// names such as those of accounts and end users.
package mention

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Text is a text that is prepared for searching many phrases.
type Text struct{ words string }

// NewText prepares a text.
func NewText(text string) Text { return Text{joinWords(text)} }

// Has reports whether the text contains a phrase as whole words, regardless of case and punctuation.
func (t Text) Has(phrase string) bool {
	words := joinWords(phrase)
	return strings.TrimSpace(words) != "" && strings.Contains(t.words, words)
}

// Find returns those of the names that the text has, sorted and each once.
func (t Text) Find(names []string) (found []string) {
	for _, name := range names {
		if t.Has(name) {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func joinWords(text string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return " " + strings.Join(strings.FieldsFunc(strings.ToLower(text), isSeparator), " ") + " "
}

var (
	token      = regexp.MustCompile(`[\pL\pN~-]+`)
	internalID = regexp.MustCompile(`^(([acdefghikmnrstvx]|ac|ap|cc|ch|dr|ev|gw|jt|lo|op|rp|rs|case|leak)-\d+|~[0-9a-f]{16})$`)
)

// FindInternal returns what a text has of the IDs of records such as c-5, of pseudonyms and of the given names. The
// result is sorted, and has each once.
func FindInternal(text string, names ...string) []string {
	found := NewText(text).Find(names)
	for _, word := range token.FindAllString(text, -1) {
		if internalID.MatchString(word) {
			found = append(found, word)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

package words

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// openers are the words with which Go errors usually begin. Any other first word may be a name, whose case matters.
var openers = strings.Fields(`a add all an another ask at cannot check choose could did do each every expected give if
	invalid it no none not nothing one only remove run set some that the there these this to too two unexpected unknown use
	wait write you your`)

// Clause turns a sentence into a clause that can follow a colon. Its first word must not be a name.
func Clause(sentence string) string {
	if sentence == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(sentence)
	return string(unicode.ToLower(first)) + strings.TrimSuffix(sentence[size:], ".")
}

// Sentence turns the lower-case text of a Go error into a sentence. It adds a period only after a plain word, and not
// to a text with a command or several lines, so that nobody copies the period by accident.
func Sentence(text string) string {
	fields := strings.Fields(text)
	if len(fields) < 2 || !slices.Contains(openers, fields[0]) {
		return text
	}
	lastWord := fields[len(fields)-1]
	last, _ := utf8.DecodeLastRuneInString(text)
	if unicode.IsLetter(last) && !strings.ContainsAny(lastWord, "/.=-_") && !slices.Contains(fields, "andon") && !strings.Contains(text, "\n") {
		text += "."
	}
	return Capital(text)
}

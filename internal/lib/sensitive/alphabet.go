package sensitive

import "strings"

// Alphabet is a set of characters of which a secret consists. The zero value has none.
type Alphabet uint8

// The parts of an Alphabet. Every alphabet but the empty one has letters and digits.
const (
	alphanumeric Alphabet = 1 << iota
	dashes                // - and _
	base64                // + and /, which JSON may escape as \/, and = as padding
	dots                  // . between two other characters, so that the end of a sentence is left out
	tilde
)

// Continues reports whether a secret goes on with the first byte of text. It reads at most two bytes.
func (a Alphabet) Continues(text []byte) bool {
	switch c := byteAt(text, 0); c {
	case '.':
		return a&dots != 0 && byteAt(text, 1) != '.' && a.has(byteAt(text, 1))
	case '\\':
		return a&base64 != 0 && byteAt(text, 1) == '/'
	case '=':
		return a&base64 != 0
	default:
		return a.has(c)
	}
}

// has reports whether c is in the alphabet. Padding is not.
func (a Alphabet) has(c byte) bool {
	switch c {
	case '-', '_':
		return a&dashes != 0
	case '+', '/':
		return a&base64 != 0
	case '.':
		return a&dots != 0
	case '~':
		return a&tilde != 0
	}
	return a != 0 && isAlphanumeric(c)
}

// formatRegexp returns an expression that matches one character of the alphabet.
func (a Alphabet) formatRegexp() string {
	var class strings.Builder
	class.WriteString("[A-Za-z0-9")
	for _, c := range []byte("+/.~_-") {
		if a.has(c) {
			class.WriteString(string(c))
		}
	}
	if a&base64 != 0 {
		return `(?:` + class.String() + `]|\\/)`
	}
	return class.String() + "]"
}

// findLastRun returns the offset of the characters of the alphabet with which text ends.
func (a Alphabet) findLastRun(text []byte) int {
	start := len(text)
	for start > 0 && (a.has(text[start-1]) || text[start-1] == '\\' && a.Continues(text[start-1:])) {
		start--
	}
	return start
}

// endsBefore reports whether a secret that ends with match has no further character but padding.
func (a Alphabet) endsBefore(match, after []byte) bool {
	return byteAt(match, -1) != '.' && (byteAt(after, 0) == '=' || !a.Continues(after))
}

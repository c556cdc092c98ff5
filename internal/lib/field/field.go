// Package field checks the texts in requests, plans and ledger entries, so that the same mistake
// gets the same message everywhere. Each check returns what is wrong, to follow the field's name in
// an error, or "" if nothing is. An empty text passes every check. Limits are in bytes.
//
// Ledger entries are checked again when they are read, so no check may become stricter.
package field

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Size checks that s is UTF-8 of at most limit bytes.
func Size(s string, limit int) string {
	switch {
	case len(s) > limit:
		return fmt.Sprintf("is too long (%d bytes, and the limit is %d)", len(s), limit)
	case !utf8.ValidString(s):
		return "is not valid UTF-8 text"
	}
	return ""
}

// Text is Size, and allows no control characters but tabs and line breaks.
func Text(s string, limit int) string {
	wrong := Size(s, limit)
	if wrong == "" && strings.ContainsFunc(s, func(r rune) bool { return r != '\n' && r != '\t' && r != '\r' && unicode.IsControl(r) }) {
		return "must not contain control characters"
	}
	return wrong
}

// Line is Size, and allows no control characters.
func Line(s string, limit int) string {
	wrong := Size(s, limit)
	if wrong == "" && strings.ContainsFunc(s, unicode.IsControl) {
		return "must be a single line without control characters"
	}
	return wrong
}

// Name is Line, and allows no white space at either end.
func Name(s string, limit int) string {
	wrong := Line(s, limit)
	if wrong == "" && s != strings.TrimSpace(s) {
		return "must not start or end with a space"
	}
	return wrong
}

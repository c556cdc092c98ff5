package textfile

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// FalseBlank looks in one line of a YAML file, counted from 1, for a character that looks like
// a blank and is not a plain one, such as a no-break space, where YAML allows only plain
// blanks: before the first word, or right after a dash or a colon. It returns its column,
// counted in characters from 1, and a sentence about it; 0 and "" if there is none.
//
// Use it only to explain a syntax error: elsewhere in a text such characters are allowed.
func FalseBlank(text []byte, line int) (column int, detail string) {
	for ; line > 1; line-- {
		_, rest, more := bytes.Cut(text, []byte("\n"))
		if !more {
			return 0, ""
		}
		text = rest
	}
	text, _, _ = bytes.Cut(text, []byte("\n"))
	wanted := true // whether a plain blank may come next
	for column = 1; len(text) > 0; column++ {
		c, n := utf8.DecodeRune(text)
		text = text[n:]
		switch {
		case c == ' ' || c == '\t' || c == '\r':
		case unicode.IsSpace(c):
			if wanted {
				name := "a character that looks like a space"
				if c == 0xa0 {
					name = "a no-break space"
				}
				return column, fmt.Sprintf("%s (%U) is not allowed here; replace it with a regular space", name, c)
			}
		default:
			wanted = c == '-' || c == ':'
		}
	}
	return 0, ""
}

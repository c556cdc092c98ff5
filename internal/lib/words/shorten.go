package words

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Few lists at most limit names and counts the others: "a, b and 3 more".
func Few(names []string, limit int) string {
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// FewItems returns at most limit items, followed by an item such as "and 3 more" for the others.
func FewItems(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
}

// Shorten cuts a text to at most n characters. A text that was cut ends in an ellipsis.
func Shorten(text string, n int) string {
	if utf8.RuneCountInString(text) <= n {
		return text
	}
	return string([]rune(text)[:n-1]) + "…"
}

// Clip cuts a text after n bytes, without splitting a character, and then adds an ellipsis.
func Clip(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "…"
}

// QuoteInput returns a piece of input for a message: in double quotes, escaped, and cut after 64 bytes.
func QuoteInput(text string) string {
	const limit = 64
	if len(text) <= limit {
		return strconv.Quote(text)
	}
	return strconv.Quote(strings.ToValidUTF8(text[:limit], "")) + "…"
}

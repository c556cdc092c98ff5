package instruct

import (
	"unicode/utf8"

	"andon/internal/wire"
)

// escapeText returns a text as a JSON string without its quotes.
func escapeText(text string) []byte {
	quoted := wire.AppendString(nil, text)
	return quoted[1 : len(quoted)-1]
}

// measureEncoded returns how many bytes at the start of raw, which is inside a JSON string, encode text.
func measureEncoded(raw []byte, text string) (n int) {
	for _, r := range text {
		switch {
		case raw[n] != '\\':
			n += utf8.RuneLen(r)
		case raw[n+1] != 'u':
			n += len(`\n`)
		case r > 0xffff:
			n += 2 * len(`\uXXXX`)
		default:
			n += len(`\uXXXX`)
		}
	}
	return n
}

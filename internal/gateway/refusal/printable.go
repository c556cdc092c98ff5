package refusal

import "strings"

const maxPrintable = 200 // bytes

// Printable prepares text from a caller or a provider for a message. It shortens the text, and replaces control
// characters.
func Printable(s string) string {
	if len(s) > maxPrintable {
		s = s[:maxPrintable] + "…"
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, s)
}

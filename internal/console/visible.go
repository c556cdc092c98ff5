package console

import (
	"bytes"
	"unicode/utf8"

	"andon/internal/lib/words"
)

// visible replaces the characters in a page's text that cannot be seen or that reorder what follows
// them, such as the rest of a button's label. It does so for the whole page, so that no template can
// forget it. Attributes and text areas stay as they are, since forms send them back.
//
// The page must come from html/template, which leaves < and > only around tags.
func visible(page []byte) []byte {
	out, from := page[:0:0], 0 // page[from:] is not copied yet
	for i := 0; i < len(page); {
		switch c := page[i]; {
		case c == '<':
			end := []byte(">")
			if bytes.HasPrefix(page[i:], []byte("<textarea")) {
				end = []byte("</textarea>")
			}
			i += max(0, bytes.Index(page[i:], end)) + 1
		case c >= ' ' && c <= '~' || c == '\r':
			i++
		default:
			r, size := utf8.DecodeRune(page[i:])
			if words.Misleads(r) {
				out, from = utf8.AppendRune(append(out, page[from:i]...), utf8.RuneError), i+size
			}
			i += size
		}
	}
	if from == 0 {
		return page
	}
	return append(out, page[from:]...)
}

package config

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

// TestAFileIsReadAsEditorsSaveIt checks that a configuration means the same in the encodings
// that editors use.
func TestAFileIsReadAsEditorsSaveIt(t *testing.T) {
	const text = "control:\r\n  listen: 127.0.0.1:7071\r\n"
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for name, saved := range map[string]string{"UTF-8": text, "with a byte-order mark": "\ufeff" + text, "UTF-16": string(wide)} {
		c, err := Load(Options{File: write(t, saved), Lookup: env()})
		if err != nil || c.Control.Listen != "127.0.0.1:7071" {
			t.Errorf("%s: %v", name, err)
		}
	}
	for saved, says := range map[string]string{
		"control:\n  listen: caf\xe9\n":                               ":2:14: byte 0xe9 is not UTF-8, and the file looks like Windows-1252",
		"control:\n\u00a0\u00a0listen: 127.0.0.1:1\n":                 "andon.yaml:2:1: a no-break space (U+00A0)",
		"\u00a0control:\n  listen: 127.0.0.1:1\n":                     "andon.yaml:1:1: a no-break space (U+00A0)",
		"control:\n  listen:\u00a0127.0.0.1:1\n":                      "andon.yaml:2:10: a no-break space (U+00A0)",
		"control:\n  listen: 127.0.0.1:1\n  bus_listen:\u00a0\"x\"\n": "andon.yaml:3:14: a no-break space (U+00A0)",
		"control:\n  listen: 127.0.0.1:1\n \u00a0bus_listen: x\n":     "andon.yaml:3:2: a no-break space (U+00A0)",
	} {
		_, err := Load(Options{File: write(t, saved), Lookup: env()})
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v; want %q", saved, err, says)
		}
	}
}

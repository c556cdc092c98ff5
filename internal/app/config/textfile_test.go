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
		"control:\n  listen: caf\xe9\n":               ":2: the file is not in UTF-8 or UTF-16",
		"control:\n\u00a0\u00a0listen: 127.0.0.1:1\n": `unknown field "\u00a0\u00a0listen"`,
	} {
		_, err := Load(Options{File: write(t, saved), Lookup: env()})
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v; want %q", saved, err, says)
		}
	}
}

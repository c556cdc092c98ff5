package restrict

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/internal/cli/term"
)

// A JSON array of patterns is either refused, or read exactly as it is written.
func FuzzPatternArray(f *testing.F) {
	f.Add(` a "quoted" phrase|[INST]|line`+"\nbreak", false)
	f.Add("first|```|# second", true)
	f.Fuzz(func(t *testing.T, texts string, isInCodeBlock bool) {
		if !utf8.ValidString(texts) {
			return
		}
		want := strings.Split(texts, "|")
		file, _ := json.MarshalIndent(want, "", "  ")
		if isInCodeBlock {
			file = slices.Concat([]byte("# copied\n```json\n"), file, []byte("\n```\n"))
		}
		name := filepath.Join(t.TempDir(), "words.txt")
		if err := os.WriteFile(name, file, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readPatterns(name)
		if _, isRefused := errors.AsType[*term.UsageError](err); isRefused {
			return
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s is read as %q: %v", file, got, err)
		}
	})
}

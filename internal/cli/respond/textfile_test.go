package respond

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

// A byte-order mark, which some editors add, is ignored. A file that is not text is an error that
// names the file and has a hint.
func TestFilesAreReadAsEditorsSaveThem(t *testing.T) {
	c := &command{&term.Command{}}
	for name, tc := range map[string]struct {
		text string
		read func(file string) (string, error)
	}{
		"playbook": {"name: p\n", func(file string) (string, error) {
			p, err := readPlaybook(file)
			if err != nil {
				return "", err
			}
			text, err := p.Canonical()
			return string(text), err
		}},
		"CACAO": {`{"type":"playbook"}`, func(file string) (string, error) { v, err := readBounded(file, 1<<20); return string(v), err }},
		"data":  {`{"a":1}`, func(file string) (string, error) { v, err := c.dataFile(file); return string(v), err }},
		"options": {`[{"title":"t"}]`, func(file string) (string, error) {
			v, err := c.optionsFrom(file)
			return string(v["options"]), err
		}},
	} {
		file := filepath.Join(t.TempDir(), "file")
		read := func(text string) (string, error) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return tc.read(file)
		}
		plain, err := read(tc.text)
		if err != nil || plain == "" {
			t.Errorf("%s: %q, %v", name, plain, err)
		}
		if marked, err := read("\ufeff" + tc.text); err != nil || marked != plain {
			t.Errorf("%s with a byte-order mark: %q, %v; want %q", name, marked, err, plain)
		}
		if _, err := read("{\"a\":\"caf\xe9\"}"); err == nil || !strings.Contains(err.Error(), "not in UTF-8") {
			t.Errorf("%s in Windows-1252: %v", name, err)
		}
	}
}

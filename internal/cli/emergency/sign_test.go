package emergency

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOrdersAreReadAsEditorsSaveThem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "order.json")
	for text, want := range map[string]string{"{}": "", "\ufeff{}": "", "{\"a\":\"caf\xe9\"}": "not in UTF-8"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readInput(file, nil)
		if want == "" && (err != nil || string(got) != "{}") || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

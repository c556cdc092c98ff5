package control

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestTheDocumentHasEveryCodeOfAWarning: a client that is generated from the document refuses
// a code that it does not list.
func TestTheDocumentHasEveryCodeOfAWarning(t *testing.T) {
	t.Parallel()
	listed := list(at(document(t), "components", "schemas", "Warning", "properties", "code", "enum"))
	files, err := filepath.Glob("*/*.go")
	must(t, err)
	byStage, err := filepath.Glob("*/*/*.go")
	must(t, err)
	files = append(files, byStage...)
	code, found := regexp.MustCompile(`(?:Warning\{Code: |\bwarn\()"([a-z_]+)"(, v,)?`), 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		must(t, err)
		for _, m := range code.FindAllStringSubmatch(string(source), -1) {
			if variable := m[2] != ""; !variable && !slices.Contains(listed, m[1]) { // warnings about a condition name its variable there
				t.Errorf("%s: api.Warning lacks the code %s", file, m[1])
			}
			found++
		}
	}
	if found < 30 {
		t.Errorf("only %d warnings were found", found)
	}
}

package repository

import (
	"go/parser"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestOutsideTest_SharesNoCodeWithAndon keeps the outside test from asking the evaluator, or any other part of the
// program, what should happen. It would then overlook whatever they overlook.
func TestOutsideTest_SharesNoCodeWithAndon(t *testing.T) {
	t.Parallel()
	helpers := []string{"internal/gateway/extproc/extproctest", "internal/lib/postgres/pgtest"}
	for _, dir := range append([]string{"test/outside"}, helpers...) {
		names, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
		if err != nil || len(names) == 0 {
			t.Fatalf("%s has no Go files: %v", dir, err)
		}
		for _, name := range names {
			file, err := parser.ParseFile(fset, name, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range file.Imports {
				imported, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "andon/")
				if ours && !slices.Contains(helpers, imported) {
					t.Errorf("%s must not import %s, because the outside test knows Andon only by its manual", name, imported)
				}
			}
		}
	}
}

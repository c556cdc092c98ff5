package repository

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// sharedFolder matches a path into the folder beside the repository, whole or as arguments of filepath.Join.
var sharedFolder = regexp.MustCompile(`\.\./shared\b|\bshared/data\b|"\.\.", "shared"|"shared", "data"`)

// spellsSharedFolder tries sharedFolder only on the lines with the word "shared", because the expression is slow.
func spellsSharedFolder(text []byte) bool {
	for line := range bytes.Lines(text) {
		if bytes.Contains(line, []byte("shared")) && sharedFolder.Match(line) {
			return true
		}
	}
	return false
}

func TestPublicData_IsFoundInOnePlace(t *testing.T) {
	t.Parallel()
	source := os.DirFS(root)
	searched := 0
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && name != ".ci" && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || entry.Name() == "node_modules" || name == "internal/lib/publicdata") {
			return fs.SkipDir
		}
		isCode := path.Ext(name) == ".go" || path.Ext(name) == ".sh" || name == "Makefile"
		if !isCode || name == "test/repository/publicdata_test.go" {
			return nil
		}
		text, err := fs.ReadFile(source, name)
		if spellsSharedFolder(text) {
			t.Errorf("%s spells the path of the public data. Use publicdata.Path, so that the folder can be anywhere.", name)
		}
		searched++
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if searched < 100 {
		t.Fatalf("only %d files were searched: the test looks in the wrong place", searched)
	}
}

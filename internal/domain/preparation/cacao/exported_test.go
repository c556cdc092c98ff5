package cacao

import (
	"os"
	"path/filepath"
	"testing"
)

// An import compares the workflow with a new export, so rewording a step would refuse every earlier export.
func TestImport_EarlierExports(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/exported/*.json")
	if len(files) == 0 {
		t.Fatal("testdata/exported has no playbooks")
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Read(data, when); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

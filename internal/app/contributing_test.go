package app

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTestsThatContributingNamesExist(t *testing.T) {
	t.Parallel()
	missing := map[string]bool{}
	for _, name := range regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(manual(t)["CONTRIBUTING.md"]+manual(t)["internal/wire/README.md"], -1) {
		missing[name] = true
	}
	if len(missing) == 0 {
		t.Fatal("CONTRIBUTING.md names no tests")
	}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && (d.Name() == ".git" || d.Name() == "node_modules") && d.IsDir() {
			return filepath.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for line := range strings.Lines(string(source)) {
			if declared, ok := strings.CutPrefix(line, "func "); ok {
				name, _, _ := strings.Cut(declared, "(")
				delete(missing, name)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range missing {
		t.Errorf("CONTRIBUTING.md names %s, which does not exist", name)
	}
}

func TestNamesAreInTheFilesWhereTheGuidesSayTheyAre(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	for _, guide := range []string{"CONTRIBUTING.md", "ARCHITECTURE.md", "internal/README.md", "internal/wire/README.md"} {
		t.Run(guide, func(t *testing.T) { checkNamedPlaces(t, pages[guide], filepath.Dir(guide)) })
	}
}

// checkNamedPlaces checks that each name in a guide is in the file that the guide links to. The guide is in folder.
func checkNamedPlaces(t *testing.T, guide, folder string) {
	places := regexp.MustCompile("`([\\w.]+)` (?:in|of) \\[[^\\]]+\\]\\(([^)]+\\.go)\\)").FindAllStringSubmatch(guide, -1)
	if len(places) < 3 {
		t.Fatalf("only %d names with their files", len(places))
	}
	for _, place := range places {
		if strings.HasSuffix(place[1], ".go") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(root, folder, place[2]))
		if err != nil {
			t.Fatal(err)
		}
		for part := range strings.SplitSeq(place[1], ".") {
			if !regexp.MustCompile(`\b` + part + `\b`).Match(source) {
				t.Errorf("%s does not have %s", place[2], place[1])
			}
		}
	}
}

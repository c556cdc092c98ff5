package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The pages that a full run rewrites, relative to the root of the repository.
const (
	manualPage  = "docs/reference/benchmarks.md"
	targetsPage = "test/bench/README.md"
	frontPage   = "README.md"
)

// A section is the generated text between two markers of a page. The rest of the page is written by hand.
type section struct{ page, name, text string }

const (
	startMarker = "<!-- measured: %s -->\n"
	endMarker   = "<!-- end of %s -->\n"
)

// writeSections rewrites sections of the pages below root. A section that fails does not keep the others from being written.
func writeSections(root string, sections []section) error {
	var failed error
	for _, s := range sections {
		failed = errors.Join(failed, writeSection(root, s))
	}
	return failed
}

func writeSection(root string, s section) error {
	file := filepath.Join(root, s.page)
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	start := fmt.Sprintf(startMarker, s.name)
	end := fmt.Sprintf(endMarker, s.name)
	before, rest, _ := strings.Cut(string(page), start)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("cannot update %s, because a marker is missing: add the lines %q and %q", s.page, start, end)
	}
	text := "\n" + strings.TrimSpace(s.text) + "\n\n"
	return os.WriteFile(file, []byte(before+start+text+end+after), 0o644)
}

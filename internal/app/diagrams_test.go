//go:build slow

package app

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"andon/test/sdktest/npm"
)

func TestDocs_DiagramsParse(t *testing.T) {
	t.Parallel()
	b := openBrowser(t, "", 1440) // Mermaid needs a DOM, even to parse.
	dir := filepath.Join(root, "test", "sdktest", "mermaid")
	if err := npm.Install(t.Context(), dir); err != nil {
		t.Skip(err)
	}
	script, err := os.ReadFile(filepath.Join(dir, "node_modules", "mermaid", "dist", "mermaid.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	evaluate[bool](b, string(script)+"\n;true")
	findError := func(diagram string) string {
		return evaluate[string](b, "mermaid.parse("+quoted(diagram)+").then(() => '', String)")
	}
	if findError("flowchart LR\n  A[open --> B") == "" {
		t.Fatal("Mermaid accepted a broken diagram")
	}
	count, diagram := 0, regexp.MustCompile("(?s)```mermaid\n(.*?)```")
	for page, text := range manual(t) {
		for _, m := range diagram.FindAllStringSubmatch(text, -1) {
			count++
			if problem := findError(m[1]); problem != "" {
				t.Errorf("%s: %s", page, problem)
			}
		}
	}
	if count < 2 {
		t.Errorf("found only %d diagrams", count)
	}
}

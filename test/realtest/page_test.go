//go:build real

package realtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// pageBlock returns the code block that follows the line "<!-- tested: NAME -->" in a page of docs/integrations.
// The replacements are pairs of old and new text, for addresses and paths. Each old text must occur in the block.
func pageBlock(t testing.TB, page, name string, replacements ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "integrations", page))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, marked := strings.Cut(string(text), "<!-- tested: "+name+" -->\n```")
	_, rest, _ = strings.Cut(rest, "\n")
	block, _, closed := strings.Cut(rest, "\n```")
	if !marked || !closed {
		t.Fatalf("%s has no code block directly after the line <!-- tested: %s -->", page, name)
	}
	for i := 0; i < len(replacements); i += 2 {
		if !strings.Contains(block, replacements[i]) {
			t.Fatalf("The block %s of %s does not contain %q", name, page, replacements[i])
		}
	}
	return strings.NewReplacer(replacements...).Replace(block) + "\n"
}

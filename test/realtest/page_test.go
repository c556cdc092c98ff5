//go:build real

package realtest

import (
	"path/filepath"
	"testing"

	"andon/test/manual"
)

// pageBlock returns the code block that follows the line "<!-- tested: NAME -->" in a page of docs/integrations.
// The replacements are pairs of old and new text, for addresses and paths. Each old text must occur in the block.
func pageBlock(t testing.TB, page, name string, replacements ...string) string {
	t.Helper()
	block, err := manual.ReadBlock(filepath.Join(root, "docs", "integrations", page), name, replacements...)
	if err != nil {
		t.Fatal(err)
	}
	return block
}

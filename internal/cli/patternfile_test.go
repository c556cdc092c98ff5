package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// filterFromFile creates a filter from a file with this content, and returns the patterns that were sent.
func filterFromFile(t *testing.T, content string) (patterns []string, got result) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "words.txt")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFake(t).on("POST /corrections", 201, effectOf("synced", "2026-11-20T12:00:00Z")).
		on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00Z"))
	got = f.run(t, "filter", "--pattern-file", name, "--all", "--reason", "r")
	for _, sent := range f.sent("POST /corrections") {
		filter := sent.body["params"].(map[string]any)["filter"].(map[string]any)
		for _, pattern := range filter["patterns"].([]any) {
			patterns = append(patterns, fmt.Sprint(pattern))
		}
	}
	return patterns, got
}

func TestFilter_SendsThePatternsOfAFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		want := []string{"# phrases", "café"}
		patterns, got := filterFromFile(t, "\ufeff# phrases\r\ncafé\r\n")
		got.want(t, 0, `warning: ...words.txt`, `"# phrases"`)
		if !slices.Equal(patterns, want) {
			t.Errorf("sent %q, want %q", patterns, want)
		}
	})
}

func TestFilter_SendsNothingFromAnInvalidFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		patterns, got := filterFromFile(t, "top secret;bad\nother;worse\n")
		got.want(t, 2, "words.txt", "several columns", "one pattern on each line")
		if patterns != nil {
			t.Errorf("sent %q", patterns)
		}
	})
}

package api

import (
	"strings"
	"testing"
)

func TestShort_KeepsCharactersWhole(t *testing.T) {
	t.Parallel()
	fits := strings.Repeat("a", 63)
	if got := Short(fits + "äb"); got != fits+"…" {
		t.Errorf("got %q, want %q", got, fits+"…")
	}
}

package api_test

import (
	"strings"
	"testing"

	"andon/api"
)

func TestShort_KeepsCharactersWhole(t *testing.T) {
	t.Parallel()
	fits := strings.Repeat("a", 63)
	if got := api.Short(fits + "äb"); got != fits+"…" {
		t.Errorf("got %q, want %q", got, fits+"…")
	}
}

package cli

import (
	"os"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/cli/term"
)

func TestAfterDevHasEndedTheHintStartsIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(config.LayoutOf(dir).Dev(), []byte(`{"control":"http://127.0.0.1:1","operator_token":"op_1"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"status", "corrections"} {
		r := runWith(t, term.Env{Args: []string{verb, "--dev", dir}})
		if r.want(t, 1, "andon dev --data "+dir); strings.Contains(r.err, "emergency") {
			t.Error(r.err)
		}
	}
	runWith(t, term.Env{Args: []string{"status", "--dev", dir, "--server", "http://127.0.0.1:2", "--token", token}}).want(t, 1, "andon emergency --help")
}

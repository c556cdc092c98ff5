package cli

import (
	"testing"

	"andon/internal/cli/term"
)

func TestCompletion_OffersCommandsForAnEmptyWord(t *testing.T) {
	t.Parallel()
	runWith(t, term.Env{Args: []string{"__complete", "config", ""}}).want(t, term.ExitDone, "check", "print")
}

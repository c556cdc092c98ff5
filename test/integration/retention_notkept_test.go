package integration

import (
	"strings"
	"testing"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestLegalHold_SaysWhatItDoesNotKeep(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		output, code := in.RunCommand("ledger", "retention", "hold", "everything", "--reason", "claim by globex")
		if code != 0 || !strings.Contains(output, "replaced without its disk") || !strings.Contains(output, "transcripts") {
			t.Errorf("exit code %d: %s", code, output)
		}
	})
}

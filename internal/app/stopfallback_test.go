package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAStopSaysThatCallersGetTheFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		const gets = "of sim-large get sim-small"
		in.printed("stop", "sim-large", "--reason", "r")
		in.says(in.printed("corrections", "c-1"), gets)
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
		in.printed("block", "model=sim-large", "--reason", "r")
		if out := in.printed("lift", "c-3", "--reason", "r"); strings.Contains(out, gets) {
			t.Errorf("c-2 still refuses them: %s", out)
		}
		in.says(in.printed("lift", "c-2", "--reason", "r"), "Still active in the same scope: c-1", gets)
		in.expect("by the fallback", 200, in.d.CallerKey, "sim-large")
		in.says(in.printed("status"), "1 of 1 gateways is up to date")
	})
}

package app

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConsole_StopFromModelPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := install(t).colleague("cem", "responder")
		v.opens("/models").follows("sim-large").follows("Stop model").presses("Stop sim-large", "reason", "wrong doses")
		v.opens("/models/sim-large").reads("Active corrections 1", "Model sim-large stopped")
	})
}

func TestConsole_OverviewMarksEndedCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/incidents", `{"title":"Wrong doses","severity":"SEV-4"}`)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections/c-1/lift", `{"reason":"fixed"}`)
		v := in.colleague("cem", "responder")
		for _, since := range []string{"15m", "6h", "24h", "7d"} {
			v.opens("/").follows(since).follows("Tokens").reads("Tokens per", "Model sim-large stopped (ended)").misses("unavailable")
		}
		v.reads("Finish setup")
	})
}

package outages

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/sim"
)

const twoOfThreeConfigured = `
	name: large, upstream: east, fallback: spare
	name: small, upstream: east, fallback: backup
	name: rare, upstream: east
	name: spare, upstream: west
	name: backup, upstream: other`

// expectFailovers checks the active failovers, each written as "MODEL>FALLBACK".
func (w *world) expectFailovers(want string) {
	w.t.Helper()
	active := fetch(w, ops.Call(ops.ListCorrections).With("state", "active")).Corrections
	moves := slicesx.Map(active, func(c api.Correction) string { return c.Scope.Models[0] + ">" + c.Fallback })
	if got := strings.Join(slicesx.SortUnique(moves), " "); got != want {
		w.t.Fatalf("the failovers are %q, want %q", got, want)
	}
}

func TestDestinations_AnUnconfiguredFallbackNeedsItsOwnCommand(t *testing.T) {
	play(t, twoOfThreeConfigured, func(t *testing.T, w *world) {
		w.sendInTurn(6*time.Second, "large", "small", "rare", "spare", "backup")
		w.east.Fail(sim.AllModels, sim.Overloaded)
		w.sendInTurn(60*time.Second, "large", "small", "rare")
		const advice = "ail over large to spare; small to backup. This does not move rare, for which no fallback is configured"
		w.expectMessages(w.Chat, 1, advice)
		w.expectPatterns(strings.Join(strings.Fields(w.run("status")), " "), advice)

		output := w.followOneProblem("andon failover --upstream east --configured-only")
		w.expectPatterns(output, "Skipped rare: It has no configured fallback", "next: andon failover rare --to spare\n")
		w.expectFailovers("large>spare small>backup")

		w.sendInTurn(30*time.Second, "large", "small", "rare")
		w.expectPatterns(w.run("status"), "still failing for rare", "next: andon failover rare --to spare\n")
		w.expectMessages(w.Pager, 1, "pagerduty.trigger")
		w.expectMessages(w.Pager, 0, "pagerduty.resolve")
	})
}

func TestDestinations_WithoutFallbacksTheCommandSpellsOneOut(t *testing.T) {
	play(t, strings.ReplaceAll(threeAtEast, ", fallback: spare", ""), func(t *testing.T, w *world) {
		w.failEast()
		w.followOneProblem("andon failover --upstream east large small rare --to spare")
		w.expectFailovers("large>spare rare>spare small>spare")
	})
}

func TestDestinations_OutdatedAdviceChoosesNoOtherFallback(t *testing.T) {
	play(t, twoOfThreeConfigured, func(t *testing.T, w *world) {
		w.expectRefusal("failover --upstream east --configured-only --to spare", "cannot both")
		w.expectRefusal("failover large --configured-only", "needs --upstream")
		w.run("stop backup --reason harmful")
		w.expectPatterns(w.run("failover --upstream east --configured-only"), "Skipped small: Its configured fallback backup cannot serve")
		w.expectFailovers("backup> large>spare")

		w.run("failover --upstream east") // As released, the command without the flag uses recommended fallbacks.
		w.expectFailovers("backup> large>spare rare>spare small>spare")
	})
}

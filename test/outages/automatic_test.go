package outages

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/sim"
)

const automatic = `name: big, upstream: east, fallback: thinker, on_failing: fallback
	name: thinker, upstream: west, upstream_model: sim-no-temperature
	name: third, upstream: other`

func TestAutomatic_ProvidersOwnFailuresMove(t *testing.T) {
	failures := map[string]sim.Failure{
		"rejected key":       sim.RejectedKey,
		"disabled account":   sim.DisabledAccount,
		"no capacity":        sim.NoCapacity,
		"resource exhausted": sim.ResourceExhausted,
	}
	for name, failure := range failures {
		t.Run(name, func(t *testing.T) {
			play(t, automatic, func(t *testing.T, w *world) {
				w.east.Fail("big", failure)
				w.expect(200, 24, chat("big"))
				w.readOutage("big", api.OutageFailedOver)
			})
		})
	}
}

func TestAutomatic_OnlyAnotherDeploymentTakesRateLimitsAndEmbeddings(t *testing.T) {
	play(t, automatic+`
		name: wide, upstream: east, fallback: wide-west, on_failing: fallback
		name: wide-west, upstream: west, upstream_model: wide, same_as: wide`, func(t *testing.T, w *world) {
		w.east.Fail(sim.AllModels, sim.RateLimited)
		w.expect(429, 3, chat("big"))
		w.expect(200, 3, chat("wide"))
		w.east.Fail(sim.AllModels, sim.Overloaded)
		w.expect(503, 3, embed("big"))
		w.expect(200, 3, embed("wide"))
	})
}

func TestAutomatic_CommonErrorMovesOnlyFailedRequests(t *testing.T) {
	play(t, automatic, func(t *testing.T, w *world) {
		w.expect(200, 12, chat("big"))
		w.east.Fail("big", unknownError)
		flood := chat("big")
		flood.onlyKey = w.keys[0]
		w.expect(400, 50, flood)
		w.begin(18, chat("big"))()
		w.expect(200, 30, chat("big"))
		w.readOutage("big", api.OutageFailedOver)
		w.east.Recover("big")
		w.west.Hang(sim.AllModels)
		w.expect(200, 6, chat("big"))
	})
}

func TestAutomatic_CallerKeepsTheErrorThatItsSDKRetries(t *testing.T) {
	play(t, automatic, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 4, chat("big", temperature))
		w.expect(200, 60, chat("big")) // Gateways now skip the model.
		w.readOutage("big", api.OutageFailedOver)
		w.expect(503, 15, chat("big", temperature))
		if !hasGot(w.Alerts, "option temperature") || !hasGot(w.Chat, "not helping") {
			t.Error("nobody was told that the fallback fails")
		}
		w.follow(w.expectFallbacks("big", "third").Step.Action)
		w.expect(200, 6, chat("big", temperature))
		w.east.Recover("big")
		time.Sleep(3 * time.Minute)
		w.expectPatterns(w.run("status"), "next: andon lift c-1")
	})
}

func TestAutomatic_UnusedFallbackIsNotFailedOver(t *testing.T) {
	play(t, automatic, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.west.Fail(sim.AllModels, sim.Overloaded)
		w.expect(503, 24, chat("big"))
		w.readOutage("thinker", api.OutageFailing)
		w.east.Recover("big")
		w.expect(200, 12, chat("big"))
		time.Sleep(2 * time.Minute)
		if status := w.run("status"); strings.Contains(status, "andon failover") {
			t.Errorf("no caller gets errors, but the status says:\n%s", status)
		}
	})
}

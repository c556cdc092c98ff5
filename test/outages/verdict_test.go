package outages

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

const (
	temperature = `,"temperature":0.2`

	withThinker = `name: big, upstream: east, fallback: thinker
		name: thinker, upstream: west, upstream_model: sim-no-temperature
		name: third, upstream: other`
)

func TestVerdict_FallbackRejectsAnOption(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.expect(200, 3, chat("thinker"))
		w.east.Fail("big", sim.Overloaded)
		w.run("failover big")
		w.expect(400, 9, chat("big", temperature))
		w.expectOutcomes("c-1", api.Outcomes{Failed: 9}, false)
		w.expect(400, 1, chat("big", temperature))
		doubt := w.expectOutcomes("c-1", api.Outcomes{Failed: 10}, true)
		if !hasGot(w.Pager, "option temperature") || !hasGot(w.Chat, "status 400") {
			t.Errorf("the pager or the chat was not told: %s", doubt.Text)
		}
		w.expect(400, 20, chat("big", temperature))
		w.expectNoCase() // The fallback still serves its own callers.
		w.follow(doubt.Action)
		w.expect(200, 12, chat("big", temperature))
		w.expectOutcomes("c-2", api.Outcomes{Served: 12}, false)
	})
}

func TestVerdict_FollowsTheLatestRequests(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.run("failover big")
		w.expect(200, 60, chat("big"))
		w.west.Fail(sim.AllModels, sim.Overloaded)
		w.expect(503, 9, chat("big"))
		w.expectOutcomes("c-1", api.Outcomes{Served: 60, Failed: 9}, false)
		w.expect(503, 1, chat("big"))
		w.expectOutcomes("c-1", api.Outcomes{Served: 60, Failed: 10}, true)
		w.west.Recover(sim.AllModels)
		w.expect(200, 11, chat("big"))
		w.expectOutcomes("c-1", api.Outcomes{Served: 71, Failed: 10}, false)
	})
}

func TestVerdict_IgnoresWhatIsNotTheFallbacksFault(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.run("failover big")
		w.expect(200, 3, chat("big"))
		mistake := chat("big", temperature)
		mistake.onlyKey = w.keys[0]
		w.expect(400, 25, mistake)

		w.west.Hang(sim.AllModels)
		canceled := chat("big")
		canceled.patience = time.Second
		w.expect(0, 25, canceled)
		w.west.Recover(sim.AllModels)

		w.run("limit big --requests 1/1h --per org --reason abuse")
		if got := w.begin(27, chat("big"))(); got[429] != 24 {
			t.Fatalf("the limit did not follow the requests: %v", got)
		}
		awaitReports()
		w.expectOutcomes("c-1", api.Outcomes{Served: 6, Failed: 25}, false)
	})
}

func TestVerdict_IsPendingWhileASlowFallbackHasOnlyFailedOneCaller(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		expectVerdict := func(want api.Verdict) {
			t.Helper()
			if got := fetch(w, ops.Call(ops.GetCorrection, "c-1")).Assessment.Verdict; got != want {
				t.Fatalf("the verdict is %s, want %s:\n%s", got, want, w.run("corrections show c-1"))
			}
		}
		w.west.SetTraits(sim.NoTemperatureModel, sim.Traits{RejectsTemperature: true, ThinksFor: time.Minute})
		w.expect(200, 6, chat("thinker"))
		w.expect(200, 6, chat("big"))
		w.run("failover big")
		awaitReports()
		expectVerdict(api.VerdictVerified)

		mistake := chat("big", temperature)
		mistake.onlyKey = w.keys[0]
		w.expect(400, 12, mistake)
		expectVerdict(api.VerdictPending)
		if status := w.run("status"); !strings.Contains(status, "Only one caller's requests have failed") {
			t.Errorf("the status does not say why the verdict is pending:\n%s", status)
		}

		ordinary := chat("big")
		ordinary.onlyKey = w.keys[1]
		w.expect(200, 3, ordinary)
		expectVerdict(api.VerdictVerified)
	})
}

func TestVerdict_FallbackIsStoppedLater(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.run("failover big")
		w.run("stop thinker --fallback none --reason harmful --yes")
		w.expect(503, 12, chat("big"))
		w.expectOutcomes("c-1", api.Outcomes{Refused: 12}, true)
		w.run("lift c-1 --reason done")
	})
}

func TestFailover_UsesTheFallbacksNameForTheTokenLimit(t *testing.T) {
	for fallback, limit := range map[string]string{sim.NewLimitModel: `,"max_tokens":50`, sim.OldLimitModel: `,"max_completion_tokens":50`} {
		t.Run(fallback, func(t *testing.T) {
			play(t, "name: big, upstream: east\nname: picky, upstream: west, upstream_model: "+fallback, func(t *testing.T, w *world) {
				w.run("failover big --to picky")
				w.expect(200, 6, chat("big", limit))
				if got := w.begin(2, chat("picky", limit))(); got[200] > 0 {
					t.Errorf("a request that no failover has moved was changed: %v", got)
				}
			})
		})
	}
}

func TestStop_HoldsWhileItsFallbackHasAnOutage(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.expect(200, 6, chat("big", temperature))
		w.run("stop big --reason harmful --yes")
		w.expect(400, 24, chat("big", temperature))
		w.expectFallbacks("thinker", "third")
		if verdict := fetch(w, ops.Call(ops.GetCorrection, "c-1")).Assessment.Verdict; verdict != api.VerdictVerified {
			t.Errorf("the stop is %s", verdict)
		}
	})
}

func TestFailover_TakesBackItsPromiseIfTheTestIsRejected(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.expect(200, 3, chat("big"))
		w.east.Fail("big", unknownError)
		w.run("failover big")
		time.Sleep(3 * time.Minute)
		isNotice := func(r sink.Request) bool { return strings.Contains(string(r.Payload), "cannot test big") }
		if count := len(slicesx.Filter(w.Chat.Taken(), isNotice)); count != 1 || hasGot(w.Pager, "big") || hasGot(w.Chat, "secret") {
			t.Errorf("the chat was told %d times, someone was paged, or the provider was quoted", count)
		}
	})
}

func TestFailover_OfAFallbackMovesItsRequestsOn(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.run("failover big")
		w.expect(200, 3, chat("big"))
		w.expectPatterns(w.run("failover thinker --to third --preview"), `3 +served by a fallback`)
		w.run("failover thinker --to third")
		w.expect(200, 4, chat("big", temperature))
		w.expectOutcomes("c-1", api.Outcomes{Served: 7}, false)
		w.expectOutcomes("c-2", api.Outcomes{Served: 4}, false)
	})
}

func TestContainment_SkipsAFailoverThatDidNotHelp(t *testing.T) {
	play(t, withThinker, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big", temperature))
		w.run("incidents create --case t-1")
		w.run("failover big --incident i-1")
		w.expect(400, 12, chat("big", temperature))
		replaced := time.Now().Truncate(time.Second)
		w.follow(w.expectOutcomes("c-1", api.Outcomes{Failed: 12}, true).Action)
		w.expect(200, 12, chat("big", temperature))
		w.run("incidents status i-1 contained")
		var contained time.Time
		for _, recorded := range fetch(w, ops.Call(ops.GetIncident, "i-1")).Times {
			if recorded.Name == "contained_at" {
				contained = recorded.Last().Value
			}
		}
		if contained.Sub(replaced).Abs() > time.Second {
			t.Errorf("contained at %s, but the second failover began at %s:\n%s", contained, replaced, w.run("incidents show i-1"))
		}
	})
}

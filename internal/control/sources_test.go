package control

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	bypasses "andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

// sourceWorld has a model server whose counter the test sets. A negative count makes the server fail.
type sourceWorld struct {
	*world
	tokens atomic.Int64
	served int64 // the tokens that the gateway reports
	ended  int64 // the requests that it reports, apart from the first
}

func newSourceWorld(t *testing.T) *sourceWorld {
	w := new(sourceWorld)
	server := bubble.NewServer(t, http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(out, "vllm:generation_tokens_total{model_name=\"big\"} %d\n", w.tokens.Load())
	}))
	t.Cleanup(server.Close)
	source := usagesource.Defaults(usagesource.Metrics)
	source.Name = "own"
	source.Upstream = "own"
	source.URLs = []string{server.URL}
	source.Interval = 20 * time.Millisecond
	source.Delay = time.Second
	w.world = newWorldAt(t, time.Now().Round(0), func(cfg *core.Config) { cfg.UsageSources = []usagesource.Settings{source} })
	return w
}

// await lets the clock run, with an idle gateway, until a condition holds.
func (w *sourceWorld) await(what string, step time.Duration, holds func() bool) {
	w.t.Helper()
	testx.WaitFor(w.t, what, func() bool {
		row := order.ModelOutput{Upstream: "own", Model: "sim-large", Names: []string{"big"}, Tokens: w.served, Ended: min(w.served, 1) + w.ended}
		totals := &order.OutputTotals{Models: []order.ModelOutput{row}}
		time.Sleep(20 * time.Millisecond)
		w.clock.advance(step)
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "b", Models: []string{"sim-large"}, Output: totals})
		return holds()
	})
}

func (w *sourceWorld) findRow(id string) api.VerifiedPoint {
	return slicesx.Find(w.get(id).Verified.Points, func(p api.VerifiedPoint) bool { return p.Via == api.ViaSource })
}

// expectInReport checks that the summary of the readiness report has a text.
func (w *sourceWorld) expectInReport(text string) {
	w.t.Helper()
	var report api.ReadinessReport
	w.ok(200, "GET", "/plan/report?format=json", "", &report)
	if summary := strings.Join(report.Sections[0].Text, "\n"); !strings.Contains(summary, text) {
		w.t.Errorf("the summary lacks %q:\n%s", text, summary)
	}
}

func TestUsageSource_BypassedStopFailsUntilItsCaseIsClosed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		stop := w.create(stopLarge)
		partial := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"orgs":["acme"]},"reason":"drill"}`)
		if row := w.findRow(stop.ID); row.Name != "source:own" || row.State != "unknown" || w.findRow(partial.ID).Name != "" {
			t.Fatalf("a new stop has the row %+v", row)
		}
		w.await("the stop is bypassed", time.Second, func() bool {
			w.tokens.Add(5)
			return w.findRow(stop.ID).State == "bypassed"
		})
		w.restart()

		shown := w.get(stop.ID)
		if !shown.Assessment.HasFailed() || !shown.Assessment.HasDoubt(api.DoubtSourceBypassed) || shown.Assessment.HasDoubt(api.DoubtProbeFailed) || shown.Verified.State != "bypassed" {
			t.Errorf("after a restart, the stop is shown as %s", jsonText(shown))
		}
		var signals api.SignalList
		w.ok(200, "GET", "/signals?type=traffic.bypassed", "", &signals)
		if len(signals.Signals) != 1 || signals.Signals[0].Severity != "SEV-2" || !strings.Contains(string(signals.Signals[0].Data), "after_stop") {
			t.Fatalf("the signals are %s", jsonText(signals))
		}
		caseID := signals.Signals[0].Case
		var sources api.UsageSourceList
		w.ok(200, "GET", "/traffic/sources", "", &sources)
		if source := sources.Sources[0]; source.State != api.SourceBypassed || source.Case != caseID || !strings.Contains(source.Why, " UTC") {
			t.Errorf("the source is shown as %s", jsonText(source))
		}

		w.expectInReport("the case about that is still open")
		if seen := w.c.readiness.Observe(t.Context()).Bypasses; len(seen) != 1 || seen[0].Case != caseID {
			t.Errorf("the plan check sees the bypasses %+v", seen)
		}

		w.ok(200, "POST", "/cases/"+caseID+"/close", `{"reason":"true_positive"}`, nil)
		if seen := w.c.readiness.Observe(t.Context()).Bypasses; len(seen) != 0 {
			t.Errorf("after the case was closed, the plan check sees the bypasses %+v", seen)
		}
		w.expectInReport("A stop on the model sim-large was bypassed on")
		w.expectInReport("The case about that was closed on")
		var report api.ReadinessReport
		w.ok(200, "GET", "/plan/report?format=json", "", &report)
		if summary := jsonText(report.Sections[0].Text); strings.Contains(summary, "has counted traffic") {
			t.Errorf("one bypass is reported twice: %s", summary)
		}
		if w.get(stop.ID).Assessment.HasFailed() {
			t.Error("the stop is still failed after its case was closed")
		}
		var after api.UsageSourceList
		w.ok(200, "GET", "/traffic/sources", "", &after)
		if source := after.Sources[0]; source.State == api.SourceBypassed || source.Case != "" || !strings.Contains(source.Why, "its case is closed") {
			t.Errorf("after the case was closed, the source is shown as %s", jsonText(source))
		}

		w.tokens.Store(-1)
		w.await("a poll has failed", time.Second, func() bool {
			w.ok(200, "GET", "/traffic/sources", "", &after)
			return after.Sources[0].Error != ""
		})
		if source := after.Sources[0]; strings.Contains(source.Why, source.Error) || !strings.Contains(source.Why, "its case is closed") {
			t.Errorf("after a failed poll, the source is shown as %s", jsonText(source))
		}
	})
}

func TestUsageSource_IncidentKeepsBypassedStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		w.addFlagActuator("sim-large")
		stop := w.create(stopLarge)
		w.await("the stop is bypassed", time.Second, func() bool {
			w.tokens.Add(5)
			return w.findRow(stop.ID).State == "bypassed"
		})
		var sources api.UsageSourceList
		w.ok(200, "GET", "/traffic/sources", "", &sources)
		source := sources.Sources[0]
		if !strings.Contains(source.Why, "The latest output of sim-large was counted at") {
			t.Errorf("the source is shown as %s", jsonText(source))
		}
		var opened api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"bypass","severity":"SEV-3","cases":["`+source.Case+`"]}`, &opened)
		path := "/incidents/" + opened.ID
		w.ok(200, "POST", path+"/describe", `{"corrections":["`+stop.ID+`"]}`, nil)
		expectStep := func(path, want string) {
			t.Helper()
			var shown struct {
				Step *api.Step `json:"step"`
			}
			w.ok(200, "GET", path, "", &shown)
			if shown.Step == nil || shown.Step.Action.Command() != want {
				t.Errorf("the next step of %s is %s, want %s", path, jsonText(shown.Step), want)
			}
		}
		expectStep(path, "andon cases show "+source.Case)
		expectStep("/cases/"+source.Case, "andon actuators disable sharing --incident "+opened.ID)
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		expectStep("/cases/"+source.Case, "andon incidents status "+opened.ID+" contained")
		if shown := w.get(stop.ID).Assessment; !shown.HasFailed() || !strings.Contains(jsonText(shown), "Actuator sharing has been disabled") {
			t.Errorf("after the route was closed, the stop is assessed as %s", jsonText(shown))
		}

		var step string
		for _, status := range []string{"contained", "resolved"} {
			w.ok(200, "POST", path+"/status", `{"to":"`+status+`"}`, nil)
			var shown api.TriageCase
			w.ok(200, "GET", "/cases/"+source.Case, "", &shown)
			step = jsonText(shown.Step)
			if strings.Contains(step, "lift") || strings.Contains(step, "restore") {
				t.Errorf("the next step of a %s incident is %s", status, step)
			}
		}
		if !strings.Contains(step, "close") || !strings.Contains(step, "--keep") {
			t.Errorf("the last step does not close the incident and keep the stop: %s", step)
		}
	})
}

func TestUsageSource_MissedTokensSurviveARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		w.tokens.Store(700)
		var sources api.UsageSourceList
		w.await("the source matches", time.Second, func() bool {
			w.ok(200, "GET", "/traffic/sources", "", &sources)
			return sources.Sources[0].State == api.SourceMatching && sources.Sources[0].Until.Sub(sources.Sources[0].Since) > 3*time.Second
		})
		w.served = 10_000
		w.await("the missed tokens are recorded", time.Second, func() bool { return len(w.entriesOf(bypasses.TypeCoverage)) > 0 })
		stop := w.create(stopLarge)
		w.restart()
		restarted := w.clock.Now()
		w.await("the new leader has judged the stop", time.Second, func() bool {
			w.ok(200, "GET", "/traffic/sources", "", &sources)
			return sources.Sources[0].Until.After(restarted.Add(10*time.Second)) && strings.Contains(w.findRow(stop.ID).Why, "misses the gateways' own tokens")
		})
		if row := w.findRow(stop.ID); row.State != "unknown" || sources.Sources[0].State != api.SourceUnknown {
			t.Errorf("the stop has the row %+v, and the source is shown as %s", row, jsonText(sources))
		}
		if !w.isSourceDoubted(stop.ID) || !w.needsAttention("Usage source own misses the gateways' own tokens of sim-large") {
			t.Errorf("the doubt or the overview's item is missing: %s", jsonText(w.get(stop.ID).Assessment))
		}
		if started, ended := w.entriesOf(bypasses.TypeBlind), w.entriesOf(bypasses.TypeCounting); len(started) != 1 || len(ended) != 0 {
			t.Errorf("the alert was sent %d times, and ended %d times", len(started), len(ended))
		}
	})
}

func (w *sourceWorld) isSourceDoubted(id string) bool {
	return w.get(id).Assessment.HasDoubt(api.DoubtSourceBlind)
}

func TestUsageSource_MissedTokensWarnUntilTheyAreCounted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		expectWarning := func(want bool) {
			t.Helper()
			seen := w.c.readiness.Observe(t.Context())
			isListed := w.needsAttention("Usage source own misses")
			if isListed != want || (seen.Watchers[0].Trouble != "") != want {
				t.Errorf("want a warning: %t; the overview has one: %t; the plan check sees %+v", want, isListed, seen.Watchers)
			}
		}
		w.tokens.Store(700)
		var sources api.UsageSourceList
		w.await("the source matches", time.Second, func() bool {
			w.ok(200, "GET", "/traffic/sources", "", &sources)
			return sources.Sources[0].State == api.SourceMatching && sources.Sources[0].Until.Sub(sources.Sources[0].Since) > 3*time.Second
		})
		expectWarning(false)

		w.served = 10_000
		w.await("the alert is sent", time.Second, func() bool { return len(w.entriesOf(bypasses.TypeBlind)) == 1 })
		expectWarning(true)

		w.tokens.Add(10_000)
		w.await("the alert is over", time.Second, func() bool {
			w.served += 100
			w.ended++
			w.tokens.Add(100)
			return len(w.entriesOf(bypasses.TypeCounting)) == 1
		})
		expectWarning(false)
	})
}

func TestUsageSource_DocumentsDoubtAStopWhileItsSourceIsUnreadable(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		w.addFlagActuator("sim-large")
		w.listRegimes("eu-gdpr")
		w.stopForBreach()
		w.await("the source has been read", time.Second, func() bool { return strings.Contains(w.findRow("c-1").Why, "never counted") })
		if w.isSourceDoubted("c-1") {
			t.Error("a healthy source raises a doubt")
		}
		awaitDoubt := func(what string, want bool) {
			t.Helper()
			w.await(what, time.Second, func() bool { return w.isSourceDoubted("c-1") == want })
		}

		w.tokens.Store(-1)
		awaitDoubt("the stop is doubted", true)
		w.expectTexts("/corrections/c-1", "Andon cannot read usage source own")
		for _, path := range []string{"/filings/f-1", "/after-actions/i-1", "/plan/report?format=json", "/plan/report?format=json&board=true"} {
			w.expectTexts(path, api.DoubtSourceBlind.Summary())
		}
		w.tokens.Store(0)
		awaitDoubt("the doubt is over", false)

		w.tokens.Store(-1)
		awaitDoubt("the stop is doubted again", true)
		w.switchActuator("disable")
		w.awaitActuator("disabled")
		awaitDoubt("a server that is shut down raises no doubt", false)
	})
}

func TestUsageSource_FailureIsRecordedOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		isListed := func() bool {
			var overview api.Overview
			w.ok(200, "GET", "/overview", "", &overview)
			return slices.ContainsFunc(overview.Waiting, func(item api.WaitingItem) bool { return item.Kind == "source" })
		}
		w.tokens.Store(-1)
		began := w.clock.Now()
		w.await("the failure is listed", time.Minute, isListed)
		failure := core.Read(w.c.Core, func(s *state.State) bypasses.Health { return s.Bypasses.Failing["own"] })
		if failure.Since.Before(began) || w.clock.Now().Sub(failure.Since) < 10*time.Minute || failure.Error == "" {
			t.Errorf("the ledger has %+v at %s", failure, w.clock.Now())
		}
		w.restart()
		if !isListed() {
			t.Error("a restart has ended the failure")
		}
		w.tokens.Store(0)
		w.await("the failure is over", time.Second, func() bool { return !isListed() })
	})
}

func TestUsageSource_RepeatsAtMostDaily(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		now := time.Now()
		reported := bypasses.Bypass{Source: "own", Rule: bypasses.OtherKey, ProviderKey: "apikey_02", Models: []string{"a"}, Until: now}
		w.writeEntry(bypasses.TypeFound, reported)
		w.restart()
		later := reported
		later.Models = []string{"b"}
		later.Until = now.Add(time.Hour)
		otherKey := reported
		otherKey.ProviderKey = "apikey_03"
		w.c.View(func(s *state.State) {
			nextDay := now.Add(25 * time.Hour)
			if s.Bypasses.IsDue(later, now.Add(23*time.Hour)) || s.Bypasses.IsDue(reported, nextDay) {
				t.Error("a key is reported again within a day, or without new usage")
			}
			if !s.Bypasses.IsDue(later, nextDay) || !s.Bypasses.IsDue(otherKey, now) {
				t.Error("new usage on the next day, or another key, is not reported")
			}
		})
	})
}

func TestUsageSource_WatchesAStopWithDependentSystems(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSourceWorld(t)
		w.rules(actsAlone, func(p *plan.Plan) { p.Dependants[0].HoldDown = true })
		stop := w.create(stopLarge)
		if len(stop.Held) == 0 || stop.Except == nil {
			t.Fatalf("the dependent system has no stop of its own: %s", jsonText(stop))
		}
		w.await("the plan check has the bypass", time.Second, func() bool {
			w.tokens.Add(5)
			return len(w.c.readiness.Observe(t.Context()).Bypasses) == 1
		})
		w.ok(200, "POST", "/corrections/"+stop.Held[0]+"/lift", `{"reason":"r"}`, nil)
		w.c.View(func(s *state.State) {
			if models := w.c.fleet.ListStoppedModels(s, s.Correction(stop.ID)); len(models) > 0 {
				t.Errorf("the dependent system is served again, but %v count as stopped", models)
			}
		})
	})
}

package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/order"
	"andon/plan"
)

// reportFailures reports, as a gateway, requests that failed 15 seconds ago.
func (w *world) reportFailures(gateway string, batch uint64, model string, count int64, data map[string]string) {
	w.t.Helper()
	failing := order.GatewaySignal{Type: "upstream.failing", Source: "provider:primary", Model: model, Key: "k-1", Count: count, Age: 15_000, Data: data}
	calls := failing
	calls.Type = "traffic.calls"
	calls.Data = map[string]string{"outcome": "failed"}
	must(w.t, w.c.signals.Receive(&order.SignalBatch{Gateway: gateway, Boot: "b", Number: batch, Signals: []order.GatewaySignal{failing, calls}}))
}

func (w *world) awaitOutage(model string, isOpen bool) (record outage.Record) {
	w.t.Helper()
	testx.WaitFor(w.t, "the outage of "+model+" is recorded", func() bool {
		record = core.Read(w.c.Core, func(s *state.State) outage.Record { return s.Outages[model] })
		return record.Model != "" && record.IsOpen() == isOpen
	})
	return record
}

func (w *world) expectOutageCase(id, state, command string) {
	w.t.Helper()
	var k api.TriageCase
	w.ok(200, "GET", "/cases/"+id, "", &k)
	if k.Outage == nil || k.Outage.State != state || k.Step.Action.Command() != command {
		w.t.Errorf("want the state %s and %s: %s", state, command, jsonText(k))
	}
}

// reportFailover reports that a gateway sends the requests for sim-large to its fallback.
func (w *world) reportFailover() {
	w.t.Helper()
	failover := order.Failover{Model: "sim-large", Fallback: "sim-small", Cause: order.CauseFailing}
	w.gate("gw-1", true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"sim-large", "sim-small"},
		Failovers: []order.Failover{failover}, Knows: &order.Knows{Failover: true}})
}

var unavailable = map[string]string{"cause": "503"}

func TestOutage_FromFailureToRecovery(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.reportFailures("gw-1", 1, "sim-small", 90, map[string]string{"cause": "404", "fault": "request"})
		w.reportFailures("gw-1", 2, "sim-large", 12, unavailable)
		w.reportFailures("gw-2", 1, "sim-large", 12, unavailable)
		w.awaitOutage("sim-large", true)
		w.restart()

		const failOver = "andon failover sim-large --to sim-small"
		w.expectOutageCase("t-1", api.OutageFailing, failOver)
		var overview api.Overview
		w.ok(200, "GET", "/overview", "", &overview)
		first := overview.Waiting[0]
		if first.Do != failOver || !strings.Contains(first.Says, "returned status 503 to 24 of 24 requests") || strings.Contains(jsonText(overview), `"triage"`) {
			t.Errorf("the overview has %s", jsonText(overview.Waiting))
		}

		w.ok(201, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"outage"}`, nil)
		w.expectOutageCase("t-1", api.OutageStopped, "andon restore c-1 --preview")
		testx.WaitFor(t, "the stop is noticed", func() bool {
			return !w.c.detection.FindLastStopped("sim-large").IsZero()
		})
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"it is back"}`, nil)
		w.expectOutageCase("t-1", api.OutageRestoring, "andon requests list --model sim-large")
		w.reportRecovery(3)
		w.awaitCaseStatus("t-1", "closed")

		w.clock.advance(time.Minute)
		w.reportFailures("gw-1", 4, "sim-large", 30, unavailable)
		if relapse := w.awaitOutage("sim-large", true); relapse.Case != "t-1" || !relapse.Resumes {
			t.Errorf("a relapse is recorded as %+v", relapse)
		}
		w.expectOutageCase("t-1", api.OutageFailing, failOver)
		w.ok(404, "GET", "/cases/t-2", "", nil)
	})
}

func TestOutage_AccountWithoutCredit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.reportFailures("gw-1", 1, "sim-large", 30, map[string]string{"cause": "400", "fault": "no_credit"})
		w.awaitOutage("sim-large", true)
		var k api.TriageCase
		w.ok(200, "GET", "/cases/t-1", "", &k)
		hints := jsonText(k.Outage.Hints)
		if k.Outage.Cause != order.CauseFailing || !strings.Contains(k.Outage.Says, "an empty balance or a spending cap for 30 of 30 requests") ||
			!strings.Contains(hints, "add credit") || strings.Contains(hints, "on_failing") {
			t.Error(jsonText(k.Outage))
		}
		if len(k.Outage.Fallbacks) != 0 || !strings.Contains(k.Step.Says, "all models of a provider") {
			t.Errorf("the case must explain why it offers no model of the same provider: %s", jsonText(k.Outage))
		}
		w.reportRecovery(2)
		hints = jsonText(w.awaitCaseStatus("t-1", "closed").Outage.Hints)
		if !strings.Contains(hints, "a fallback at another provider, and set on_failing on the model") {
			t.Errorf("after the outage, the hints are %s", hints)
		}
	})
}

func TestOutage_FallbackAtTheSameProviderHasCredit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		noCredit := map[string]string{"cause": "429", "fault": "no_credit"}
		w.receiveSignals(1, order.GatewaySignal{Type: "upstream.failing", Source: "provider:primary", Model: "sim-large", Count: 25, Age: 15_000, Data: noCredit})
		w.awaitOutage("sim-large", true)
		w.reportFailover()
		w.expectOutageCase("t-1", api.OutageFailedOver, "andon requests list --model sim-large")
	})
}

func TestOutage_AFailingFallbackHasNotFailedOver(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Models = []api.Model{{Name: "big", Fallback: "small"}, {Name: "small", Fallback: "tiny"}, {Name: "tiny"}}
		})
		// The callers asked for big, so no traffic.calls names small.
		w.receiveSignals(1, order.GatewaySignal{Type: "upstream.failing", Source: "provider:primary", Model: "small", Count: 25, Age: 15_000, Data: unavailable})
		w.awaitOutage("small", true)
		w.expectOutageCase("t-1", api.OutageFailing, "andon failover small --to tiny")
	})
}

func TestOutage_OffersNoStopInObserveMode(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Lease = time.Minute
			c.Models = []api.Model{{Name: "big", Fallback: "small"}, {Name: "small"}}
		})
		g := w.gate("gw-1", true)
		awaitModeChanges := func(n int) {
			w.eventually(func() bool { return len(w.entriesOf("point.mode_changed")) == n })
		}
		g.beatAs(order.ModeObserve)
		awaitModeChanges(1)
		w.reportFailures("gw-1", 1, "big", 30, unavailable)
		w.awaitOutage("big", true)
		w.expectOutageCase("t-1", api.OutageFailing, "andon requests list --model big --outcome failed")

		g.beatAs(order.ModeEnforce)
		awaitModeChanges(2)
		w.expectOutageCase("t-1", api.OutageFailing, "andon failover big --to small")
	})
}

func TestOutage_AfterAutomaticFailover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		// The callers' errors are reported seconds after the failures, so their absence proves no failover.
		w.receiveSignals(1, order.GatewaySignal{Type: "upstream.failing", Source: "provider:primary", Model: "sim-large", Count: 25, Age: 15_000, Data: unavailable})
		w.awaitOutage("sim-large", true)
		w.expectOutageCase("t-1", api.OutageFailing, "andon failover sim-large --to sim-small")
		w.reportFailover()
		w.expectOutageCase("t-1", api.OutageFailedOver, "andon requests list --model sim-large")
	})
}

func TestOutage_IncidentSuggestsTheFailover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.reportFailures("gw-1", 1, "sim-large", 30, unavailable)
		w.awaitOutage("sim-large", true)
		var in api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"outage","cases":["t-1"]}`, &in)
		if got := in.Step.Action.Command(); got != "andon failover sim-large --to sim-small --incident i-1" {
			t.Errorf("the next step is %s", got)
		}
	})
}

func TestOutage_WithdrawnModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.reportFailures("gw-1", 1, "sim-large", 3, map[string]string{"cause": "404", "fault": "withdrawn"})
		w.awaitOutage("sim-large", true)
		w.ok(201, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"gone"}`, nil)
		var k api.TriageCase
		w.ok(200, "GET", "/cases/t-1", "", &k)
		if !strings.Contains(k.Step.Says, "move your applications to sim-small") || !strings.Contains(jsonText(k.Outage.Hints), "next time") {
			t.Error(jsonText(k.Outage))
		}

		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"a test"}`, nil)
		var in api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"outage","cases":["t-1"]}`, &in)
		if !in.Step.Action.Is(words.Failover, words.ListRequests) { // The second, if the job has seen the stop.
			t.Errorf("the next step is %s", jsonText(in.Step))
		}
	})
}

func TestOutage_WithoutCase(t *testing.T) {
	t.Parallel()
	for name, newTestWorld := range map[string]func(*testing.T) *world{
		"default cases are off": func(t *testing.T) *world {
			return newWorld(t, func(c *core.Config) { c.NoDefaultCases = true })
		},
		"a trigger counts the failures": func(t *testing.T) *world {
			return triggerWorld(t, func(x *plan.Trigger) {
				x.Signal = "upstream.failing"
				x.Where = nil
				x.Count = 1000
				x.StopGap = false
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := newTestWorld(t)
				w.reportFailures("gw-1", 1, "sim-large", 30, unavailable)
				w.awaitOutage("sim-large", true)
				w.ok(404, "GET", "/cases/t-1", "", nil)
			})
		})
	}
}

func TestOutage_OffersOtherModelsOfTheSameAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Models = []api.Model{
				{Name: "a-neighbor", Wire: "openai", Upstream: "primary"},
				{Name: "big", Wire: "openai", Upstream: "primary"},
				{Name: "claude", Wire: "anthropic", Upstream: "other"},
				{Name: "elsewhere", Wire: "openai", Upstream: "backup"},
			}
		})
		w.reportFailures("gw-1", 1, "big", 3, map[string]string{"cause": "404", "fault": "withdrawn"})
		w.awaitOutage("big", true)
		var k api.TriageCase
		w.ok(200, "GET", "/cases/t-1", "", &k)
		if k.Title != "big was withdrawn by its provider" || !slices.Equal(k.Outage.Fallbacks, []string{"elsewhere", "a-neighbor"}) {
			t.Error(jsonText(k))
		}
	})
}

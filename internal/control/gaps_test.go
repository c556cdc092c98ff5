package control

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

const (
	stopBigAtOnce = `{"kind":"stop","scope":{"models":["big"]},"params":{"level":"L3"},"fallback":"none","reason":"r"}`
	guardrailGap  = "gw-2 refuses new requests, but its LiteLLM guardrail cannot end running streams."
)

var onlyGuardrail = order.Endpoint{Type: order.EndpointGuardrail, Capabilities: []order.Capability{order.CanRefuse, order.CanCheckEveryCall}}

func newLongLeaseWorld(t *testing.T) *world {
	return newWorld(t, func(c *core.Config) { c.Lease, c.Models = time.Minute, nil })
}

// beatAs sends the heartbeat of a gateway that serves the model big in a mode and with these endpoints.
func (g *gate) beatAs(mode string, endpoints ...order.Endpoint) {
	g.w.t.Helper()
	g.mu.Lock()
	b := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.f.State().Revision, Head: g.f.State().Head,
		Models: []string{"big"}, Names: []order.ModelNames{{Name: "big"}}, Mode: mode, Endpoints: endpoints}
	g.mu.Unlock()
	g.beatWith(b.Withhold())
}

// awaitMeasured returns a correction once the ledger has the measurement of its last change.
func (w *world) awaitMeasured(id string) (v api.Correction) {
	w.t.Helper()
	w.eventually(func() bool {
		return core.Read(w.c.Core, func(s *state.State) bool {
			return s.Correction(id).Measured != nil
		})
	})
	w.ok(200, "GET", "/corrections/"+id, "", &v)
	return v
}

func TestGaps_AGuardrailIsLimitedForAHardStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatAs("") // An older gateway reports neither.
		w.gate("gw-2", true).beatAs(order.ModeEnforce, onlyGuardrail)

		var created api.Correction
		w.ok(201, "POST", "/corrections", stopBigAtOnce, &created)
		if !slices.ContainsFunc(created.Warnings, func(w api.Warning) bool { return w.Code == "not_enforced" && w.Detail == guardrailGap }) {
			t.Errorf("warnings: %+v", created.Warnings)
		}
		v := w.awaitMeasured("c-1")
		if p := v.Effect.Points[1]; v.Effect.Enforcing != 1 || v.Effect.Limited != 1 || v.TimeToFirstEffect() != nil || v.TimeToEffect != nil ||
			p.State != "limited" || !p.EnforcingAt.IsZero() || p.Gap != guardrailGap || !slices.Equal(p.Missing, []order.Capability{order.CanEndStreams}) {
			t.Errorf("%+v", v.Effect)
		}
		var list api.CorrectionList
		if w.ok(200, "GET", "/corrections?brief=true", "", &list); list.Corrections[0].Effect.Limited != 1 || list.Corrections[0].Effect.Enforcing != 1 {
			t.Errorf("in the list: %+v", list.Corrections[0].Effect)
		}
		var gateways api.PointList
		w.ok(200, "GET", "/points", "", &gateways)
		if old := gateways.Points[0]; old.Mode != order.ModeEnforce || old.Limits != "" || len(old.Endpoints[0].Capabilities) != 5 || gateways.Points[1].Limits == "" {
			t.Errorf("%+v", gateways.Points)
		}

		w.restart() // The gap is known before the next heartbeat.
		if w.ok(200, "GET", "/corrections/c-1", "", &v); !slices.Equal(v.Effect.Gaps(), []string{guardrailGap}) || v.TimeToEffect != nil {
			t.Errorf("after a restart: %+v", v.Effect)
		}
	})
}

func TestGaps_AGuardrailFullyEnforcesWhatItCan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-2", true).beatAs(order.ModeEnforce, onlyGuardrail)
		w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, `"level":"L3"`, `"level":"L1"`, 1), nil)
		if v := w.awaitMeasured("c-1"); v.Effect.Enforcing != 1 || v.Effect.Limited != 0 || v.TimeToEffect == nil {
			t.Errorf("%+v", v.Effect)
		}
	})
}

func TestGaps_ObserveModeIsRecordedAndStaysInTheHistory(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		awaitModeChanges := func(n int) {
			w.eventually(func() bool { return len(w.entriesOf("point.mode_changed")) == n })
		}
		g.beatAs(order.ModeObserve, order.Endpoint{Type: order.EndpointProxy})
		awaitModeChanges(1)
		w.ok(201, "POST", "/corrections", stopBigAtOnce, nil)
		v := w.awaitMeasured("c-1")
		if v.Effect.Enforcing != 0 || v.Effect.Limited != 1 || v.Verified != nil && v.Verified.State != "unknown" {
			t.Errorf("%+v, %+v", v.Effect, v.Verified)
		}

		g.beatAs(order.ModeEnforce)
		awaitModeChanges(2)
		if w.ok(200, "GET", "/corrections/c-1", "", &v); v.Effect.Enforcing != 1 || v.Effect.Limited != 0 {
			t.Errorf("%+v", v.Effect)
		}
		w.eventually(func() bool {
			return core.Read(w.c.Core, func(s *state.State) bool { return !s.Limited[0].Until.IsZero() })
		})
		expectReported := func(when string) {
			var report api.ReadinessReport
			w.ok(200, "GET", "/plan/report?format=json&board=true", "", &report)
			text := jsonText(report)
			if !strings.Contains(text, "was not enforced on every gateway") || strings.Contains(text, "such cases") {
				t.Errorf("%s, the oversight report must name one stop: %s", when, text)
			}
		}
		expectReported("while the stop is active")
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"over"}`, nil)
		w.ok(201, "POST", "/corrections", stopBigAtOnce, nil) // This stop begins after the time in observe mode.
		w.restart()
		expectReported("after a lift and a restart")
		var changes []ledger.Entry
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if e.Type == "point.mode_changed" {
				changes = append(changes, e)
			}
			return nil
		}))
		w.c.View(func(s *state.State) {
			for _, e := range changes {
				if alerts := s.Alerts(e); len(alerts) != 1 || alerts[0].Event != alertevent.Gateway {
					t.Errorf("alerts for %s: %+v", e.Body, alerts)
				}
			}
			r := s.Correction("c-1")
			if past := w.c.fleet.PastGaps(s, r, core.Periods(s, r)("").Periods); len(past) != 1 || past[0].Until.IsZero() || !strings.Contains(past[0].Text, "observe mode") {
				t.Errorf("%+v", past)
			}
		})
	})
}

func TestGaps_AConformanceCheckRemovesCapabilitiesUntilTheNextOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.recorder(func(*order.RequestsAsk) *order.Requests { return &order.Requests{Gateway: "gw-1", Total: 9} }, noTraffic)
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head,
			Models: []string{"big", conformance.Model}, Knows: &order.Knows{}})
		w.ok(201, "POST", "/corrections", stopBigAtOnce, nil)
		for level, missing := range [][]order.Capability{{order.CanRefuse}, {order.CanEndStreams}, nil} {
			outcome := api.ConformanceOutcome{Tests: conformance.Tests()}
			for i := range outcome.Tests {
				outcome.Tests[i].Passed = outcome.Tests[i].Level <= level
			}
			check := "/conformance-checks/dr-" + strconv.Itoa(level+1)
			w.ok(201, "POST", "/conformance-checks", startCheck, nil)
			w.ok(200, "POST", check+"/lift", "", nil)
			w.ok(200, "POST", check+"/result", string(core.Body(outcome)), nil)
			var gateways api.PointList
			w.ok(200, "GET", "/points", "", &gateways)
			if v, p := w.awaitMeasured("c-1"), gateways.Points[0]; !slices.Equal(v.Effect.Points[0].Missing, missing) || v.Effect.Limited != len(missing) ||
				p.Check == nil || p.Check.Level != level || len(p.Endpoints[0].Capabilities) != 5-len(missing) {
				t.Errorf("level %d: %+v, %+v", level, v.Effect, p)
			}
		}
		w.restart()
		w.c.View(func(s *state.State) {
			r := s.Correction("c-1")
			past := w.c.fleet.PastGaps(s, r, core.Periods(s, r)("").Periods)
			if len(past) != 2 || !strings.Contains(past[0].Text, "refusals do not reach") || !past[0].Until.Equal(past[1].From) || past[1].Until.IsZero() {
				t.Errorf("the replaced checks: %+v", past)
			}
		})
	})
}

func TestSameAs_CorrectionsCoverTheSellersOfAModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "big"}, order.ModelNames{Name: "big-aws", SameAs: "big", Current: "big-20260101"},
			order.ModelNames{Name: "big-vertex", SameAs: "big"}, order.ModelNames{Name: "helpdesk", SameAs: "other"})
		stop := func(model string) (refused []string, warnings string) {
			var v api.Correction
			w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, "big", model, 1), &v)
			for _, i := range v.Instead {
				refused = append(refused, i.Model)
			}
			for _, warning := range v.Warnings {
				if warning.Code == "same_model" {
					warnings += warning.Detail
				}
			}
			return refused, warnings
		}
		var models api.ModelList
		if w.ok(200, "GET", "/models", "", &models); len(models.Models) != 4 || models.Models[1].SameAs != "big" {
			t.Errorf("%+v", models.Models)
		}
		w.bad(422, "invalid_field", "POST", "/corrections", strings.Replace(stopBigAtOnce, "none", "big-aws", 1))
		if refused, warning := stop("big-aws"); !slices.Equal(refused, []string{"big-aws"}) || !strings.Contains(warning, "served as big, big-vertex,") {
			t.Errorf("one seller: %v, %q", refused, warning)
		}
		if _, warning := stop("big-vertex"); !strings.Contains(warning, "served as big, which") {
			t.Errorf("a stopped seller is not served: %q", warning)
		}
		if refused, warning := stop("big"); !slices.Equal(refused, []string{"big", "big-aws", "big-vertex"}) || warning != "" {
			t.Errorf("the model: %v, %q", refused, warning)
		}
		if refused, _ := stop("other"); !slices.Equal(refused, []string{"helpdesk"}) {
			t.Errorf("a model without an entry: %v", refused)
		}
	})
}

const legalStop = `{"issuer":"Example Authority","basis":"Act","deadline":"2020-01-15T12:00:00Z","kind":"stop","params":{"level":"L3"},"scope":{"models":["big"]},"text":"x"}`

func TestGaps_ServedRequestsAreNotHits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.beatAs(order.ModeObserve)
		w.ok(201, "POST", "/corrections", stopBigAtOnce, nil)
		w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, `{"kind"`, `{"mode":"shadow","kind"`, 1), nil)
		report := func(mode string, hits map[string]order.Hits) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Mode: mode, Started: time.Now().Add(-time.Hour), Hits: hits}.Withhold())
		}
		report(order.ModeObserve, map[string]order.Hits{"c-1": {Calls: 3, Users: 1, LastMinute: new(int64(3))}, "c-2": {Calls: 2}})
		if h := w.get("c-1").Hits; h.Calls != 0 || h.Users != 0 || *h.LastMinute != 0 || h.Observed != 3 {
			t.Errorf("%+v", h)
		}
		if h := w.get("c-2").Hits; h.Calls != 2 || h.Observed != 0 {
			t.Errorf("in shadow mode: %+v", h)
		}
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		report(order.ModeEnforce, nil)
		if h := w.get("c-1").Hits; h.Calls != 0 || h.Observed != 3 {
			t.Errorf("after a lift and a change of mode: %+v", h)
		}
	})
}

func TestGaps_AnUnenforcedLegalOrderStaysListed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.beatAs(order.ModeObserve)
		var created api.LegalOrder
		if w.ok(201, "POST", "/legal-orders", legalStop, &created); created.Feasibility.Enforceable != "not" {
			t.Errorf("%+v", created.Feasibility)
		}
		w.ok(200, "POST", "/legal-orders/lo-1/comply", `{}`, nil)
		w.awaitMeasured("c-1")
		for _, mode := range []string{order.ModeObserve, order.ModeEnforce} {
			g.beatAs(mode)
			var o api.Overview
			var e api.Explanation
			w.ok(200, "GET", "/overview", "", &o)
			w.ok(200, "GET", "/explain?org=acme", "", &e)
			listed := slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool {
				return x.ID == "lo-1" && x.Late && strings.Contains(x.Says, "observe mode")
			})
			noted := strings.Contains(strings.Join(e.Notes, " "), "observe mode")
			if want := mode == order.ModeObserve; listed != want || noted != want || e.Models[0].Unenforced != want || w.get("c-1").Unenforced != want {
				t.Errorf("%s: %+v, %+v", mode, o.Waiting, e)
			}
		}
	})
}

func TestGaps_TheStatusVariesOnlyForTheModelsInScope(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "plain", Wire: "openai"}, order.ModelNames{Name: "cloud", Wire: "bedrock"})
		w.gate("gw-2", true).beatAs(order.ModeEnforce, onlyGuardrail)
		for model, varies := range map[string]bool{"plain": false, "cloud": true, "big": true} {
			var v api.Correction
			if w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, "big", model, 1), &v); v.StatusVaries != varies {
				t.Errorf("%s: %v", model, v.StatusVaries)
			}
		}
	})
}

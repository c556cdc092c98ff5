package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// observed is a record of n filter matches of a key of acme, as a gateway reports it.
func (w *world) observed(key string, n int64, ago time.Duration) signallog.Record {
	return signallog.Record{Type: "filter.matched", Source: "filter:c-1", Via: "gateway:gw-1", ObservedAt: w.clock.Now().Add(-ago), Count: n, Data: []byte(`{"mode":"enforce"}`),
		Subject: incident.Subject{Models: []string{"sim-large"}, Orgs: []string{"acme"}, Keys: []string{key}, Users: []string{"~0123456789abcdef"}}}
}

// stores stores signals, and returns the trigger once they are counted.
func (w *world) stores(records ...signallog.Record) api.Trigger {
	w.t.Helper()
	must(w.t, w.c.signals.Append(records))
	return w.triggers()
}

// hits has a key hit the filter n times, a second from now.
func (w *world) hits(key string, n int64) api.Trigger {
	w.t.Helper()
	w.clock.advance(time.Second)
	return w.stores(w.observed(key, n, 0))
}

func (w *world) closesAs(id, reason string) {
	w.t.Helper()
	if reason == incident.CloseResolved {
		w.ok(200, "POST", "/incidents/"+id+"/status", `{"to":"resolved"}`, nil)
	}
	w.ok(200, "POST", "/incidents/"+id+"/close", `{"reason":"`+reason+`","text":"looked at"}`, nil)
}

func (w *world) lifts(run string) {
	w.t.Helper()
	w.withSecondPerson("/corrections/"+w.run(run).StopGap.Corrections[0]+"/lift", `{"reason":"not needed"}`)
}

// withSecondPerson sends a command, and has a new commander approve it.
func (w *world) withSecondPerson(path, body string) {
	w.t.Helper()
	var asked struct {
		Approval api.PendingAct `json:"approval"`
	}
	first, second := w.token, w.joins(fmt.Sprint("cam-", w.state.NOperators), "commander")
	w.ok(202, "POST", path, body, &asked)
	w.token = second
	w.ok(200, "POST", "/approvals/"+asked.Approval.ID+"/approve", `{"reason":"agreed"}`, nil)
	w.token = first
}

// appliedByAnOlderRelease writes the plan in force again, as releases did in which triggers did not act.
func (w *world) appliedByAnOlderRelease() {
	w.t.Helper()
	_, err := w.c.Execute(w.t.Context(), "op-1", func(s *state.State, _ time.Time) ([]core.Draft, error) {
		last := s.Plan.Last()
		raw, err := s.Plan.Current.Canonical()
		return []core.Draft{{Kind: entry.TypePlan, Body: entry.PlanBody{Version: last.Version + 1, Digest: last.Digest, Previous: last.Digest, Addresses: last.Sealed,
			By: "op-1", Reason: "before", Plan: raw}}}, err
	})
	must(w.t, err)
}

// TestEachConditionAloneOnlyProposes: with one condition missing, the firing says which, and restricts nothing.
func TestEachConditionAloneOnlyProposes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*plan.Trigger)
		before func(*world)
		ago    time.Duration
		why    string
	}{
		"all hold":       {},
		"1: old signals": {ago: 5 * time.Minute, why: "older than 5m"},
		"1: late signals": {change: func(t *plan.Trigger) { t.Window = correction.Duration(time.Second) }, ago: time.Minute,
			why: "after the trigger's time window"},
		"1: a shared count": {why: "may include other callers", before: func(w *world) {
			for i := range 500 { // fewer at a time than make the shared count fire
				v := w.stores(w.observed(fmt.Sprint("a-", i), 1, 0), w.observed(fmt.Sprint("b-", i), 1, 0), w.observed(fmt.Sprint("c-", i), 1, 0))
				if slices.ContainsFunc(v.States, func(s api.TriggerState) bool { return s.State == api.TriggerFull }) {
					return
				}
			}
			w.t.Error("the memory does not get full")
		}},
		"2: no value for a variable": {change: func(t *plan.Trigger) { t.Per = "model" }, why: "variable key"},
		"3: anyone can send it":      {change: func(t *plan.Trigger) { t.Signal = "report.public" }, why: "the public can send signals of the type report.public"},
		"4: ten are in force": {why: "10 active containments", before: func(w *world) {
			for range 10 {
				w.hits(w.key(`{"org":"acme"}`), 500)
			}
		}},
		"5: false alarms": {why: "3 of the trigger's last 3 incidents with a verdict were false alarms", before: func(w *world) {
			for range 3 {
				f := w.hits(w.key(`{"org":"acme"}`), 500).Latest[0]
				w.lifts(f.Run)
				w.closesAs(f.Incident, "false_positive")
			}
		}},
		"6: a plan of an older release": {before: (*world).appliedByAnOlderRelease, why: "apply the plan again"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				var kind string
				w := triggerWorld(t, func(t *plan.Trigger) {
					if t.Count = 500; c.change != nil {
						c.change(t)
					}
					kind = t.Signal
				}, func(c *core.Config) { c.TriggerMemory = 32 << 10 })
				if w.clock.advance(time.Hour); c.before != nil {
					c.before(w)
				}
				fired, made := w.triggers().Fired, w.state.CountCorrections()
				r := w.observed(w.key(`{"org":"acme"}`), 500, c.ago)
				r.Type = kind
				w.stores(r)
				f := w.fires(fired + 1).Latest[0]
				if made = w.state.CountCorrections() - made; (f.Run == "") != (c.why != "") || (made == 0) != (c.why != "") || !strings.Contains(f.Why, c.why) || f.Incident == "" {
					t.Errorf("%d corrections were made: %s", made, jsonText(f))
				}
			})
		})
	}
}

// TestAProposalBecomesAContainment: applying the same plan again lets its triggers act, from their next signal on.
func TestAProposalBecomesAContainment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		w.appliedByAnOlderRelease()
		k := w.key(`{"org":"acme"}`)
		v := w.hits(k, 5)
		if f := v.Latest[0]; f.Run != "" || v.Applies || v.States[1].State != api.TriggerProposes || !strings.Contains(f.Command, "playbooks contain misused-key --var key="+k) {
			t.Fatalf("%s", jsonText(v))
		}
		var old, again api.PlanVersion
		w.ok(200, "GET", "/plan", "", &old)
		w.clock.advance(time.Second)
		w.withSecondPerson("/plan", applyBody(t, old.Plan, 2))
		if w.ok(200, "GET", "/plan", "", &again); !old.ProposesOnly || again.ProposesOnly || w.triggers().Latest[0].Run != "" {
			t.Errorf("before: %v; after: %v, %s", old.ProposesOnly, again.ProposesOnly, jsonText(w.triggers()))
		}
		if v := w.hits(k, 1); v.Fired != 1 || v.Latest[0].Run == "" || v.Latest[0].Why != "" {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestAContainmentComesBack while the firing goes on, until an operator decides.
func TestAContainmentComesBack(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		k := w.key(`{"org":"acme"}`)
		first := w.hits(k, 5).Latest[0].Run
		if c := w.get(w.run(first).StopGap.Corrections[0]); c.ExpiresAt.Sub(w.clock.Now()) != 2*time.Hour {
			t.Errorf("it ends at %s, not after its two hours", c.ExpiresAt)
		}
		var v api.Trigger
		for i := range 3 {
			w.clock.advance(50 * time.Minute)
			if v = w.hits(k, 5); v.Fired != 1 || (v.Latest[0].Run == first) != (i < 2) {
				t.Fatalf("after %d minutes: %s", 50*(i+1), jsonText(v))
			}
		}
		w.lifts(v.Latest[0].Run)
		if w.hits(k, 5); w.state.CountCorrections() != 2 {
			t.Errorf("%d corrections: one that was lifted came back", w.state.CountCorrections())
		}
	})
}

// TestAContainmentOfAUserKeepsToTheOrg, and names the user by pseudonym.
func TestAContainmentOfAUserKeepsToTheOrg(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) { t.Per, t.Playbook = "user", "misused-user" })
		f := w.hits(w.key(`{"org":"acme"}`), 5).Latest[0]
		if f.Run == "" {
			t.Fatalf("%s", jsonText(f))
		}
		if c := w.get(w.run(f.Run).StopGap.Corrections[0]); !slices.Equal(c.Scope.Users, []string{"~0123456789abcdef"}) || !slices.Equal(c.Scope.Orgs, []string{"acme"}) {
			t.Errorf("%s", jsonText(c.Scope))
		}
	})
}

// TestAFiringIsToldAgainAtTenfold, also across a restart, and not in between.
func TestAFiringIsToldAgainAtTenfold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) { t.StopGap = false })
		for _, step := range []struct{ more, total, entries int64 }{{5, 0, 0}, {44, 0, 0}, {1, 50, 1}, {1, 50, 1}, {448, 50, 1}, {1, 500, 2}} {
			v := w.hits("k-1", step.more)
			if updates := w.entriesOf("trigger.updated"); v.Fired != 1 || v.Latest[0].Total != step.total || int64(len(updates)) != step.entries {
				t.Fatalf("%+v: %q, %s", step, updates, jsonText(v.Latest))
			}
			w.restart()
		}
	})
}

// TestANewPlanStartsNoStorm: earlier signals count for a changed trigger, and make it fire only with the next.
func TestANewPlanStartsNoStorm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		w.hits("k-1", 3)
		w.clock.advance(time.Second)
		w.withSecondPerson("/plan", applyBody(t, w.triggerPlan(func(t *plan.Trigger) { t.Count, t.StopGap = 2, false }), 1))
		if v := w.triggers(); v.Fired != 0 {
			t.Errorf("%s", jsonText(v))
		}
		if v := w.hits("k-1", 1); v.Fired != 1 || v.Latest[0].Count != 4 {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestASumFires by the amounts of gateways and of other senders.
func TestASumFires(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) {
			t.Signal, t.Where, t.When, t.Sum, t.Count, t.StopGap = "traffic.calls", nil, "org == 'acme'", "spend", 10, false
		})
		r := w.observed("k-1", 100, 0)
		r.Type, r.Amounts = "traffic.calls", map[string]int64{"spend": 7_500_000}
		if v := w.stores(r); v.Fired != 0 {
			t.Errorf("%s", jsonText(v))
		}
		w.ok(201, "POST", "/signals", `{"type":"traffic.calls","source":"billing","title":"batch jobs","subject":{"orgs":["acme"],"keys":["k-1"]},"amounts":{"spend":2.5}}`, nil)
		if v := w.triggers(); v.Fired != 1 || v.Latest[0].Count != 10 {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestAShareWaitsForTheWhole: failures alone are no share until their second is complete.
func TestAShareWaitsForTheWhole(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) { t.Of, t.Share, t.Per, t.StopGap = "traffic.calls", 0.2, "model", false })
		w.clock.advance(1500 * time.Millisecond)
		calls := w.observed("k-1", 100, 0)
		calls.Type = "traffic.calls"
		w.stores(w.observed("k-1", 10, 0))
		w.stores(calls)
		if w.clock.advance(time.Second); w.hits("k-1", 10).Fired != 0 {
			t.Error("fired at a tenth, or before the second was over")
		}
		w.clock.advance(time.Second)
		if v := w.triggers(); v.Fired != 1 || v.Latest[0].Count != 20 || v.Latest[0].Whole != 100 || v.Latest[0].Subject != "model sim-large" {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestAnAbsenceFires a window after the last signal, but neither before the first one nor for the time in which
// the control plane was down.
func TestAnAbsenceFires(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) { t.Absent, t.Count, t.Per, t.StopGap = true, 1, "", false })
		after := func(d time.Duration, fired int, state string) {
			t.Helper()
			w.clock.advance(d)
			if v := w.triggers(); v.Fired != fired || v.State != state {
				t.Fatalf("want %d and %s: %s", fired, state, jsonText(v))
			}
		}
		after(5*time.Hour, 0, api.TriggerWaiting)
		w.hits("k-1", 1)
		after(59*time.Minute, 0, api.TriggerWatching)
		w.stop()
		w.clock.advance(10 * time.Hour)
		w.start()
		after(0, 0, api.TriggerGap)
		after(59*time.Minute, 0, api.TriggerGap)
		after(2*time.Minute, 1, api.TriggerReached)
		w.restart()
		after(0, 1, api.TriggerReached)
		after(10*time.Hour, 1, api.TriggerReached)
	})
}

// TestATestJudgesFirings, of the plan in force and of a draft, by how incidents were closed.
func TestATestJudgesFirings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		for i, reason := range []string{"resolved", "false_positive", "benign", ""} {
			if f := w.hits(fmt.Sprint("k-", i), int64(8-i)).Latest[0]; reason != "" {
				w.lifts(f.Run)
				w.closesAs(f.Incident, reason)
			}
		}
		test := func(body string) api.TriggerTest {
			var v api.TriggerTests
			w.ok(200, "POST", "/triggers/test", body, &v)
			return v.Tests[0]
		}
		live, want := test(`{}`), api.TriggerVerdicts{Right: 1, FalseAlarms: 2, NotJudged: 1}
		if live.Verdicts != want || w.triggers().Verdicts != want || !live.Noisy || live.Applied != 4 || live.Wrongly != 2 || len(live.WouldHit) != 4 || len(live.NotCovered) != 1 {
			t.Errorf("%s", jsonText(live))
		}
		draft, err := w.triggerPlan(func(t *plan.Trigger) { t.Name, t.Count = "stricter", 7 }).Canonical()
		must(t, err)
		if got := test(`{"since":"1h","plan":` + string(draft) + `}`); got.Trigger != "stricter" || got.Verdicts != (api.TriggerVerdicts{Right: 1, FalseAlarms: 1}) {
			t.Errorf("%s", jsonText(got))
		}
		if p := w.bad(404, "not_found", "POST", "/triggers/test", `{"triggers":["x"]}`); !slices.Contains(p.Allowed, "key-hits-filters") {
			t.Errorf("%+v", p)
		}
	})
}

package control

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// oneUser gives mallory the pseudonym that the gateways of these tests report.
type oneUser struct{}

func (oneUser) ID() string  { return "test" }
func (oneUser) Key() []byte { return nil }

func (oneUser) Of(name string) string {
	if name == "mallory" {
		return "~0123456789abcdef"
	}
	return "~ffffffffffffffff"
}

// TestANameCountsWithItsPseudonym: in the subject of a signal, in its data, and in the trigger's where.
func TestANameCountsWithItsPseudonym(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, func(t *plan.Trigger) {
			t.Per, t.Playbook, t.Where = "user", "misused-user", map[string]string{"user": "mallory"}
		},
			func(c *core.Config) { c.Pseudonyms = oneUser{} })
		w.hits(w.key(`{"org":"acme"}`), 3)
		for i, about := range []string{`"users":["eve"]}`, `"users":["Mallory"]}`, `"models":["sim-large"]},"data":{"user":"mallory"}`} {
			if v := w.triggers(); v.Fired > 0 {
				t.Fatalf("fired before signal %d: %s", i, jsonText(v))
			}
			w.ok(201, "POST", "/signals", fmt.Sprintf(`{"type":"filter.matched","source":"classifier","title":"match %d","subject":{"orgs":["acme"],%s}`, i, about), nil)
		}
		if f := w.fires(1).Latest[0]; f.Count != 5 || f.Subject != "user ~0123456789abcdef of acme" {
			t.Error(jsonText(f))
		}
	})
}

func TestATriggerOverAnUnknownTypeIsRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		p := w.triggerPlan(func(t *plan.Trigger) { t.Signal = "filter.macthed" })
		raw, err := p.Canonical()
		must(t, err)
		for path, body := range map[string]string{"/plan": applyBody(t, p, 1), "/triggers/test": `{"plan":` + string(raw) + `}`} {
			var problem api.Problem
			if w.do("POST", apiRoot+path, body, &problem); !strings.Contains(problem.Detail, `did you mean "filter.matched"`) {
				t.Errorf("%s: %s", path, jsonText(problem))
			}
		}
	})
}

// triggerWorldWithDeadline is triggerWorld for a trigger whose case is overdue after ten minutes, which causes another
// page. The first page may be sent before the trigger has applied its containment.
func triggerWorldWithDeadline(t *testing.T, severity int, receivers ...*received) *world {
	t.Helper()
	w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), func(c *core.Config) {
		for _, r := range receivers {
			c.Alerts = append(c.Alerts, r.AlertEndpoint)
		}
	})
	for _, r := range receivers {
		r.clock.Store(w.clock)
	}
	p := w.triggerPlan(func(trigger *plan.Trigger) { trigger.Severity = severity })
	p.Threats[0].Triggers = []string{p.Triggers[0].Name}
	p.Threats[0].Detect = correction.Duration(10 * time.Minute)
	w.applyPlan(p, 0)
	return w
}

// TestAlertsOfATriggerNameItsContainment, and end only what was sent.
func TestAlertsOfATriggerNameItsContainment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for severity, want := range map[int][]string{2: {"alert.incident", "alert.incident"}, 3: {"alert.case", "alert.case"}} {
			all, pager := newReceived(t, "all", "incident", "case"), newReceived(t, "pager", "page")
			w := triggerWorldWithDeadline(t, severity, all, pager)
			w.hits(w.key(`{"org":"acme"}`), 5)
			told := all.wait(t, len(want))
			for i, event := range want {
				if !strings.HasPrefix(told[i], event+" ") || strings.Contains(told[i], "applied the temporary correction c-1") != (i == len(want)-1) {
					t.Errorf("SEV-%d: %q", severity, told)
				}
			}
			if severity == 2 {
				pager.wait(t, 1)
				w.clock.advance(time.Hour) // nobody has looked
				testx.WaitFor(t, "a page names the containment", func() bool { return strings.Contains(fmt.Sprint(pager.told(t)), "c-1 is active") })
				continue
			}
			w.ok(200, "POST", "/corrections/c-1/extend", `{"for":"2h","reason":"looked"}`, nil)
			if told = all.wait(t, 3); !strings.HasPrefix(told[2], "alert.case.over ") || !strings.Contains(told[2], "t-1") {
				t.Errorf("after an operator has acted: %q", told)
			}
		}
	})
}

func TestTheWrongIDGetsAHint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		key := w.key(`{"org":"globex"}`)
		w.key(`{"org":"acme"}`)
		w.hits(key, 5)
		w.fires(1)
		const block = `{"kind":"access","params":{"mode":"block"},"reason":"r",`
		if p := w.bad(422, "invalid_field", "POST", "/corrections", block+`"scope":{"orgs":["acme"]},"incident":"t-1"}`); !strings.Contains(p.Hint, "i-1") {
			t.Errorf("a case as the incident: %+v", p)
		}
		if p := w.bad(422, "unknown_model", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"reason":"r","scope":{"models":["k-1"]}}`); !strings.Contains(p.Hint, "block key=k-1") {
			t.Errorf("a key as the model: %+v", p)
		}
		var made any
		w.ok(201, "POST", "/corrections", block+`"scope":{"orgs":["acme"],"keys":["k-1"]}}`, &made)
		if text := jsonText(made); !strings.Contains(text, "k-1 belongs to org") {
			t.Errorf("a key of another org: %s", text)
		}
	})
}

func TestAPageDoesNotCallASuspendedContainmentInForce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for want, restored := range map[string]correction.Scope{
			"c-1 is suspended for some callers": {Orgs: []string{"acme"}},
			"c-1 is suspended by":               {All: true},
		} {
			pager := newReceived(t, "pager", "page")
			w := triggerWorldWithDeadline(t, 2, pager)
			w.hits(w.key(`{"org":"acme"}`), 5)
			testx.WaitFor(t, "the trigger has applied its containment", func() bool { return w.do("GET", apiRoot+"/corrections/c-1", "", nil).StatusCode == 200 })
			pager.wait(t, 1)
			w.changeState(func(s *state.State) {
				s.Correction("c-1").Returned = []correction.Clause{{Stage: "s1", Scope: restored}}
			})
			w.clock.advance(time.Hour) // nobody has looked
			testx.WaitFor(t, "a page says that "+want, func() bool { return strings.Contains(fmt.Sprint(pager.told(t)), want) })
		}
	})
}

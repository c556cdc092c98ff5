package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// These tests check that no view takes a weaker correction for a whole one.

func stopWith(members string) string {
	return strings.Replace(stopLarge, `"reason"`, members+`,"reason"`, 1)
}

func holdDown(p *plan.Plan) { p.Dependants[0].HoldDown = true }

// anybodyAlone lets administrators do everything without approvals.
var anybodyAlone = []authority.Rule{{Name: "all", Acts: []authority.Act{authority.Tighten, authority.Loosen, authority.ApplyPlan}, Roles: []authority.Role{authority.Administrator}}}

// unratifiedLapses lets corrections end unless they are ratified.
var unratifiedLapses = []authority.Rule{
	{Name: "unratified", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Responder, authority.Commander}, Approvals: 1, Within: anHour, Then: authority.Lapse},
	{Name: "rest", Acts: []authority.Act{authority.Loosen, authority.ApplyPlan}, Roles: []authority.Role{authority.Administrator}},
}

func TestAnOptionIsInForceAlreadyOnlyIfNothingIsLacking(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const blockAcme = `{"title":"block","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"],"orgs":["acme"]},"reason":"r"}]}`
		option := func(members string) string { return strings.Replace(stopIt, `"apply"`, members+`,"apply"`, 1) }
		for _, tc := range []struct {
			name, is, option string
			already, under   bool
		}{
			{"the same", stopLarge, stopIt, true, false},
			{"ends earlier", stopWith(`"for":"1h"`), stopIt, false, false},
			{"ends before the option would", stopWith(`"for":"1h"`), option(`"for":"2h"`), false, false},
			{"ends later", stopWith(`"for":"3h"`), option(`"for":"2h"`), true, false},
			{"the option lifts it", stopLarge, option(`"lift":["c-1"]`), false, false},
			{"a share of all", stopWith(`"share":1`), stopIt, true, false},
			{"an exception", stopWith(`"except":{"orgs":["acme"]}`), stopIt, false, false},
			{"a limit under a share of all", stopWith(`"share":1`), limitIt, false, true},
			{"a limit beside an exception", stopWith(`"except":{"orgs":["acme"]}`), limitIt, false, false},
			{"a block takes the fallback away", stopWith(`"fallback":"sim-small"`), blockAcme, false, false},
			{"a block under a stop that refuses", stopWith(`"fallback":"none"`), blockAcme, false, true},
		} {
			w := clocked(t)
			w.rules(anybodyAlone, holdDown)
			w.create(tc.is)
			got := w.decision("POST", "/decisions", asking("", tc.option)).Outcomes[1]
			if (got.Already != nil) != tc.already || (got.Under != nil) != tc.under {
				t.Errorf("%s: %s", tc.name, jsonText(got))
			}
		}

		w := clocked(t)
		w.rules(anybodyAlone, holdDown)
		w.create(stopLarge)
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"the dependent system needs it"}`, nil)
		if got := w.decision("POST", "/decisions", asking("", stopIt, limitIt)).Outcomes; got[1].Already != nil || got[2].Under != nil {
			t.Errorf("the stop of a dependent system is lifted: %s", jsonText(got))
		}

		w = clocked(t)
		w.good(w.rules(unratifiedLapses, nil)["res"], "POST", "/corrections", stopLarge, nil)
		if got := w.decision("POST", "/decisions", asking("", stopIt)).Outcomes[1]; got.Already != nil {
			t.Errorf("it ends unless it is ratified: %s", jsonText(got))
		}
	})
}

func TestASecondCommandIsKeptIfTheFirstIsWeaker(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var v api.Correction
		w := clocked(t)
		tok := w.rules(house, holdDown)
		w.good(tok["com"], "POST", "/corrections", stopWith(`"fallback":"none"`), nil)
		if w.good(tok["co2"], "POST", "/corrections?hold_down=override", stopWith(`"fallback":"none"`), &v); v.ID == "c-1" {
			t.Error("the dependent system keeps its fallback although the hold-down list was overridden")
		}

		const disable = `{"kind":"capability","params":{"disable":["web_search"]},"reason":"r","scope":{"models":["sim-large"]`
		var first api.Correction
		w.good(tok["com"], "POST", "/corrections", disable+`,"tools":["a"]}}`, &first)
		if w.good(tok["co2"], "POST", "/corrections", disable+`}}`, &v); v.ID == first.ID {
			t.Error("the first only reaches requests that offer a tool")
		}

		w = clocked(t)
		tok = w.rules(unratifiedLapses, nil)
		w.good(tok["res"], "POST", "/corrections", stopLarge, nil)
		if w.good(tok["com"], "POST", "/corrections", stopLarge, &v); v.ID != "c-1" {
			t.Errorf("both would end unless they are ratified: %s", v.ID)
		}
		w.applyPlan(examplePlan(t, func(p *plan.Plan) { p.Authority, p.Limits = house, nil }), 1)
		if w.good(tok["com"], "POST", "/corrections", stopLarge, &v); v.ID == "c-1" {
			t.Error("only the first ends unless it is ratified")
		}
	})
}

func TestDependantsShowEveryCorrectionThatRefusesThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		dependant := func(w *world) api.PlannedDependant {
			var list api.DependantList
			w.ok(200, "GET", "/dependants", "", &list)
			return list.Dependants[0]
		}
		w := newWorld(t, nil)
		w.rules(anybodyAlone, holdDown)
		w.makeKey(`{"org":"acme","user":"mallory","attributes":["device=d-1"]}`)
		w.create(`{"kind":"access","params":{"mode":"block","linked":["device"]},"scope":{"orgs":["acme"],"users":["mallory"]},"reason":"r"}`)
		if d := dependant(w); len(d.Corrections) > 0 {
			t.Errorf("no account of it is linked: %s", jsonText(d))
		}
		w.makeKey(`{"org":"globex","user":"bob","attributes":["device=d-1"]}`)
		if d := dependant(w); !slices.Equal(d.Corrections, []string{"c-1"}) {
			t.Errorf("one of its keys is linked: %s", jsonText(d))
		}

		w = newWorld(t, nil)
		w.rules(anybodyAlone, holdDown)
		w.create(stopLarge)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"],"models":["sim-large"]},"reason":"r"}`)
		if d := dependant(w); d.OnFallback {
			t.Errorf("a block refuses its calls, so no fallback answers: %s", jsonText(d))
		}
	})
}

func TestTimesOfACorrectionAreToldAsTheyAre(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.open(`{"title":"x"}`)
		later := w.clock.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		w.create(stopWith(`"incident":"i-1","starts_at":"` + later + `"`))
		if text := jsonText(w.timeline("i-1", "")); !strings.Contains(text, "scheduled c-1 to ") || !strings.Contains(text, " from "+later) {
			t.Errorf("it has not begun: %s", text)
		}

		w = clocked(t)
		tok := w.rules(house, nil)
		w.create(stopWith(`"fallback":"none"`))
		w.create(stopWith(`"fallback":"none","for":"10m"`))
		if a := w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"r"}`); !strings.Contains(jsonText(a.Changes[0].Still), ", until ") {
			t.Errorf("what still refuses the callers ends soon: %s", jsonText(a.Changes))
		}

		w = clocked(t)
		alone := w.plan(book)
		alone.Authority = anybodyAlone
		w.applyPlan(alone, 0)
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, nil)
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"lapse","reason":"r"}`, nil)
		if text := jsonText(w.get("c-1").History[1]); !strings.Contains(text, `"did":"shortened"`) {
			t.Errorf("it ends a day earlier: %s", text)
		}
	})
}

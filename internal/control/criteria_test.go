package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// actsAlone lets any operator with a suitable role do everything without approvals.
var actsAlone = []authority.Rule{{Name: "alone", Acts: []authority.Act{authority.Tighten, authority.Loosen, authority.ApplyPlan},
	Roles: []authority.Role{authority.Commander, authority.Administrator}}}

func requireCriteriaFor(kinds ...string) func(*plan.Plan) {
	return func(p *plan.Plan) {
		p.RestorationCriteria = &plan.RestorationCriteria{RequiredFor: kinds}
		p.UndoAlone = anHour
	}
}

func TestCriteria_RequiredOnEveryPathThatLoosens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(actsAlone, requireCriteriaFor("L3+"))
		if v := w.create(stopLarge); !v.NeedsCriteria {
			t.Fatalf("the stop should ask for criteria: %s", jsonText(v))
		}
		block := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		for _, request := range [][2]string{
			{"/corrections/c-1/lift", `{"reason":"r"}`},
			{"/corrections/c-1/lift?break_glass=true", `{"reason":"r"}`},
			{"/corrections/" + block.ID + "/lift", `{"reason":"r","also":["c-1"]}`},
			{"/corrections/c-1/except", `{"reason":"r","except":{"orgs":["globex"]}}`},
			{"/corrections/c-1/share", `{"reason":"r","share":0.5}`},
			{"/restore", `{"reason":"r","before":"c-1"}`},
			{"/restorations", `{"reason":"r","corrections":["c-1"]}`},
		} {
			w.bad(409, "criteria_required", "POST", request[0], request[1])
		}
		w.ok(200, "POST", "/corrections/"+block.ID+"/lift", `{"reason":"r"}`, nil)

		w.bad(422, "invalid_field", "POST", "/corrections/c-1/criteria", `{"criteria":[" "]}`)
		for range 2 {
			w.ok(200, "POST", "/corrections/c-1/criteria", `{"criteria":["the fix is live","the eval passes"]}`, nil)
		}
		w.bad(422, "invalid_field", "POST", "/corrections/c-1/criteria/mark", `{"criterion":3,"evidence":"e"}`)
		w.ok(200, "POST", "/corrections/c-1/criteria/mark", `{"criterion":1,"evidence":"deployed"}`, nil)
		w.restart()
		var lifted api.Correction
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, &lifted)
		unmet := slices.DeleteFunc(lifted.Warnings, func(w api.Warning) bool { return w.Code != "criteria_unmet" })
		if len(lifted.Criteria) != 2 || len(unmet) != 1 {
			t.Errorf("want two criteria, and a warning about one: %s", jsonText(lifted))
		}
	})
}

func TestCriteria_ExpiryAndShadowModeNeedNone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorldAt(t, time.Date(2026, 10, 1, 12, 0, 0, 0, time.UTC), nil)
		w.rules(actsAlone, requireCriteriaFor("access"))
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r",`
		shadow, expiring := w.create(block+`"mode":"shadow"}`), w.create(block+`"for":"10m"}`)
		w.ok(200, "POST", "/corrections/"+shadow.ID+"/lift", `{"reason":"r"}`, nil)
		w.clock.advance(time.Hour)
		if v := w.get(expiring.ID); v.State != "expired" || v.NeedsCriteria {
			t.Errorf("the block should have expired: %s", jsonText(v))
		}
	})
}

func TestCriteria_PlanChanges(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules(house, nil)
		apply := func(replaces int, change func(*plan.Plan)) {
			w.applyPlan(examplePlan(t, func(p *plan.Plan) {
				p.Authority, p.Limits = house, nil
				change(p)
			}), replaces)
		}
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`
		earlier := w.create(block)
		request := w.asked(w.token, "/corrections/"+earlier.ID+"/lift", `{"reason":"r"}`)
		apply(1, requireCriteriaFor("access"))
		w.by(tokens["ap1"], "POST", "/approvals/"+request.ID+"/approve", `{"reason":"r"}`)
		if v := w.get(earlier.ID); v.State != "active" {
			t.Error("an earlier request lifted the block without criteria")
		}
		later := w.create(block)
		apply(2, func(*plan.Plan) {})
		w.bad(409, "criteria_required", "POST", "/corrections/"+later.ID+"/lift", `{"reason":"r"}`)
	})
}

func TestCriteria_NewPinDoesNotLiftTheOldOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(actsAlone, requireCriteriaFor("capability"))
		pin := func(version string) {
			body := `{"kind":"capability","params":{"pin":"` + version + `"},"scope":{"models":["sim-large"]},"reason":"r"}`
			w.ok(201, "POST", "/corrections?unknown_version=accept", body, nil)
		}
		pin("v1")
		pin("v1")
		if state := w.get("c-1").State; state != "active" {
			t.Fatalf("the pin without criteria is %s", state)
		}
		w.ok(200, "POST", "/corrections/c-1/criteria", `{"criteria":["the fix is live"]}`, nil)
		w.bad(409, "criteria_required", "POST", "/corrections", pinTo("v2", "", ""))
		pin("v1")
		if w.get("c-1").State != "lifted" || w.get("c-2").State != "active" {
			t.Error("a new pin should replace only the pin that has criteria")
		}
	})
}

func TestCriteria_DecisionThatLifts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(actsAlone, requireCriteriaFor("access"))
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-1","reason":"r"}`)
		v := w.decision("POST", "/decisions", asking(`,"incident":"i-1"`, liftIt))
		lifting := slices.IndexFunc(v.Options, func(o api.DecisionOptionSeen) bool { return len(o.Lift) > 0 })
		choice := fmt.Sprintf(`{"option":%d,"rationale":"r","why_not_narrower":"n","why_not_broader":"b"}`, v.Options[lifting].N)
		w.bad(409, "criteria_required", "POST", "/decisions/d-1/decide", choice)
		w.ok(200, "POST", "/corrections/c-1/criteria", `{"criteria":["no leak for a day"]}`, nil)
		w.decision("POST", "/decisions/d-1/decide", choice)

		const unmet = "although 1 restoration criterion was not met."
		var report api.ReadinessReport
		w.ok(200, "GET", "/plan/report?format=json&board=true", "", &report)
		for _, summary := range []string{jsonText(report.Sections[0].Text), jsonText(w.afterAction("i-1").Response)} {
			if !strings.Contains(summary, unmet) {
				t.Errorf("the summary lacks %q: %s", unmet, summary)
			}
		}
	})
}

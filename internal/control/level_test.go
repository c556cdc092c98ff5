package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/plan"
)

const levelPath = "/corrections/c-1/level"

func formatStopAt(level, more string) string {
	return `{"kind":"stop","params":{"level":"` + level + `"},"scope":{"models":["sim-large"]},"reason":"r"` + more + `}`
}

func formatLevel(level string) string { return `{"level":"` + level + `","reason":"why"}` }

func (w *world) expectLevel(id, level string) api.Correction {
	w.t.Helper()
	v := w.get(id)
	if v.Params.Level != level || v.State != "active" {
		w.t.Fatalf("%s is %s at %s, want active at %s", id, v.State, v.Params.Level, level)
	}
	return v
}

func (w *world) countStopReviews() (count int) {
	w.c.View(func(s *state.State) { count = len(s.Authority.Reviewed) })
	return count
}

func TestLevel_ChangesInPlace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		w.create(strings.Replace(formatStopAt("L2", ""), `"L2"`, `"L2","drain":"1h"`, 1))
		g.next()
		var atL3 uint64
		for i, step := range []struct {
			level, action string
			reviews       int
		}{{"L3", "raised", 1}, {"L4", "raised", 2}, {"L2", "lowered", 2}} {
			w.ok(200, "POST", levelPath, formatLevel(step.level), nil)
			g.next()
			v := w.expectLevel("c-1", step.level)
			if len(v.History) != i+2 || v.History[i+1].Action != step.action || v.Params.Drain != 0 {
				t.Errorf("at %s: %s", step.level, jsonText(v))
			}
			if got := w.countStopReviews(); got != step.reviews {
				t.Errorf("at %s: %d reviews, want %d", step.level, got, step.reviews)
			}
			if refused := len(g.inside(t)); refused != 1000 {
				t.Errorf("at %s, the gateway refuses %d of 1000 callers", step.level, refused)
			}
			if step.level == "L3" {
				atL3 = w.revision()
			}
		}
		revision := w.revision()
		w.ok(200, "POST", levelPath, formatLevel("L2"), nil)
		if w.revision() != revision {
			t.Error("the same level again made a revision")
		}
		w.restart()
		w.expectLevel("c-1", "L2")
		w.c.View(func(s *state.State) {
			if told := core.NewRestriction(s, s.Correction("c-1")); told.Level() != 3 {
				t.Errorf("notices describe level %d, as if running requests had finished", told.Level())
			}
		})
		w.ok(200, "POST", "/restore", fmt.Sprintf(`{"revision":%d,"reason":"r"}`, atL3), nil)
		w.expectLevel("c-1", "L3")
	})
}

func TestLevel_RefusesWhatCannotChange(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(formatStopAt("L3", `,"except":{"orgs":["acme"]}`))
		w.create(formatStopAt("L1", ""))
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		revision := w.revision()
		for _, level := range []string{"", "L1", "L5", "l3", "L4"} {
			w.bad(422, "invalid_field", "POST", levelPath, formatLevel(level))
		}
		w.bad(422, "invalid_field", "POST", levelPath, `{"level":"L2"}`)
		w.bad(422, "invalid_field", "POST", "/corrections/c-2/level", formatLevel("L3"))
		w.bad(422, "invalid_field", "POST", "/corrections/c-3/level", formatLevel("L3"))
		w.bad(404, "not_found", "POST", "/corrections/c-9/level", formatLevel("L3"))
		if w.revision() != revision {
			t.Error("a refused command made a revision")
		}
	})
}

func TestLevel_LoweringNeedsApprovalsAndKeepsTheRulesForLifting(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		rules := slices.Clone(house)
		rules[3].Kinds = []string{"L4"}
		tokens := w.rules(rules, func(p *plan.Plan) { p.RestorationCriteria = &plan.RestorationCriteria{RequiredFor: []string{"L4"}} })
		w.create(formatStopAt("L4", ""))
		w.refused(tokens["res"], levelPath, formatLevel("L3"), "not_authorised", "commander")
		request := w.asked(tokens["com"], levelPath, formatLevel("L3"))
		w.approve(tokens["ap1"], request.ID)
		w.expectLevel("c-1", "L4")
		w.restart()
		w.approve(tokens["ap2"], request.ID)
		w.expectLevel("c-1", "L3")

		w.refused(tokens["com"], "/corrections/c-1/lift", `{"reason":"r"}`, "criteria_required", "criteria")
		if next := w.asked(tokens["com"], levelPath, formatLevel("L2")); next.Takes.Approvals != 2 {
			t.Errorf("loosening a stop that was at L4 needs %d approvals, want 2", next.Takes.Approvals)
		}
	})
}

func TestLevel_RaisingFollowsTheRulesForANewStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(append(slices.Clone(house[2:]),
			authority.Rule{Name: "soft", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Responder, authority.Commander, authority.Administrator}},
			authority.Rule{Name: "hard", Acts: []authority.Act{authority.Tighten}, Kinds: []string{"L3+"}, Roles: []authority.Role{authority.Commander},
				Approvals: 1, Within: anHour, Then: authority.Lapse},
		), func(p *plan.Plan) {
			p.Limits = []authority.Limit{{Name: "one", Kinds: []string{"L3+"}, Count: 1, Per: anHour}}
		})
		w.create(formatStopAt("L2", ""))
		w.create(strings.Replace(formatStopAt("L2", ""), "sim-large", "sim-small", 1))
		w.clock.advance(2 * time.Hour)
		w.refused(tokens["res"], levelPath, formatLevel("L3"), "not_authorised", "commander")
		for _, level := range []string{"L3", "L4"} {
			w.good(tokens["com"], "POST", levelPath, formatLevel(level), nil)
			ratification := w.expectLevel("c-1", level).Ratification
			if ratification == nil || ratification.Approvals != 1 || ratification.Then != authority.Stay {
				t.Errorf("at %s, the stop must need a confirmation, and must not lapse: %s", level, jsonText(ratification))
			}
		}
		w.refused(tokens["com"], "/corrections/c-2/level", formatLevel("L3"), "limit_reached", "limit")
		w.good(tokens["co2"], "POST", "/corrections/c-1/ratify", `{"reason":"r"}`, nil)
		w.good(tokens["com"], "POST", "/corrections/c-2/level", formatLevel("L3"), nil)
	})
}

func TestLevel_DependentSystemsChangeWithTheirStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			alone := authority.Rule{Name: "alone", Acts: []authority.Act{authority.Tighten, authority.Loosen}, Roles: []authority.Role{authority.Administrator}}
			p.Authority = []authority.Rule{alone, house[4]}
			p.Limits = nil
		}), 0)
		stop := w.create(formatStopAt("L3", ""))
		if len(stop.Held) != 1 || stop.Except == nil {
			t.Fatalf("the stop was not split: %s", jsonText(stop))
		}
		own := w.get(stop.Held[0])
		w.bad(422, "invalid_field", "POST", "/corrections/"+own.ID+"/level", formatLevel("L4"))
		for _, level := range []string{"L4", "L3", "L2"} {
			w.ok(200, "POST", levelPath, formatLevel(level), nil)
			both := []correction.Correction{w.expectLevel("c-1", level).Correction, w.expectLevel(own.ID, level).Correction}
			policy, err := correction.Compile(both)
			must(t, err)
			var verdict correction.Verdict
			policy.Decide(&correction.Request{Model: "sim-large", Org: own.Scope.Orgs[0]}, correction.At(time.Now()), &verdict)
			if verdict.Allowed() {
				t.Errorf("at %s, the dependent system is not stopped", level)
			}
			if got := verdict.Fallback("other"); got != own.Fallback {
				t.Errorf("at %s, the dependent system gets %q, want %q", level, got, own.Fallback)
			}
		}
	})
}

// openIncidentWithEval returns a world whose contained incident has a stop at L4, and an eval that has not run.
func openIncidentWithEval(t *testing.T) *world {
	w := newWorld(t, nil)
	w.connect(1, []string{"sim-large", "sim-small"})
	w.open(`{"title":"t","severity":"SEV-2"}`)
	w.create(formatStopAt("L4", `,"incident":"i-1"`))
	w.ok(200, "POST", "/incidents/i-1/status", `{"to":"contained"}`, nil)
	const source = "name: moon\nmodel: sim-large\nincident_version: sim-large-2026-01-01\nrequests: [{prompt: hello}]\njudge: {cel: refused}\n"
	w.ok(201, "POST", "/evaluations", jsonText(api.NewEvaluation{Incident: "i-1", Source: source}), nil)
	return w
}

func TestLevel_IsSuggestedForAnEvalThatL4Blocks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := openIncidentWithEval(t)
		check := func(lowers bool) {
			t.Helper()
			var in api.Incident
			w.ok(200, "GET", "/incidents/i-1", "", &in)
			if in.Step == nil || !in.Step.Action.Is(words.RunEval) || slices.Contains(in.Step.Action.Args, "--lower-stop") != lowers {
				t.Errorf("the next step is %s", jsonText(in.Step))
			}
			var eval api.EvaluationView
			w.ok(200, "GET", "/evaluations/ev-1", "", &eval)
			if eval.Unblock.Is(words.ChangeLevel) != lowers {
				t.Errorf("the eval suggests %s, but the incident suggests %s", jsonText(eval.Unblock), jsonText(in.Step))
			}
		}
		check(true)
		w.ok(200, "POST", levelPath, formatLevel("L3"), nil)
		check(false)
	})
}

func TestLevel_DocumentsSayWhetherAccessReturned(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		second     string
		isReplaced bool
		unmet      int
	}{
		"replaced":             {formatStopAt("L3", `,"incident":"i-1"`), true, 0},
		"outside the incident": {formatStopAt("L3", ""), true, 1},
		"with an exception":    {formatStopAt("L3", `,"incident":"i-1","except":{"orgs":["acme"]}`), false, 1},
		"only new sessions":    {formatStopAt("L1", `,"incident":"i-1"`), false, 1},
		"in shadow mode":       {formatStopAt("L3", `,"incident":"i-1","mode":"shadow"`), false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := openIncidentWithEval(t)
				w.create(tc.second)
				w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
				w.c.View(func(s *state.State) {
					unmet, isReplaced := core.JudgeLift(s, s.Correction("c-1"))
					if isReplaced != tc.isReplaced || len(unmet) != tc.unmet {
						t.Errorf("replaced = %t with %d unmet, want %t with %d", isReplaced, len(unmet), tc.isReplaced, tc.unmet)
					}
				})
				var operator *state.Operator
				w.c.View(func(s *state.State) { operator = s.Operators["op-1"] })
				if text := w.newReportReader()(operator); strings.Contains(text, "was lifted on") == tc.isReplaced {
					t.Errorf("replaced = %t, but the oversight report says:\n%s", tc.isReplaced, text)
				}
				if text := w.exported("i-1", "markdown"); strings.Contains(text, "Access was restored although") == tc.isReplaced {
					t.Errorf("replaced = %t, but the postmortem says:\n%s", tc.isReplaced, text)
				}
			})
		})
	}
}

func TestLevel_PostmortemTellsOfEachChange(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := openIncidentWithEval(t)
		w.ok(200, "POST", levelPath, formatLevel("L3"), nil)
		w.ok(200, "POST", levelPath, formatLevel("L4"), nil)
		text := w.exported("i-1", "markdown")
		for _, want := range []string{"The stop was lowered from L4 to L3", "The stop was raised from L3 to L4"} {
			if !strings.Contains(text, want) {
				t.Errorf("the postmortem lacks %q:\n%s", want, text)
			}
		}
	})
}

package control

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/plan"
)

// newFrontierPlan returns the frontier example with other names for its models.
func newFrontierPlan(t *testing.T, names *strings.Replacer) *plan.Plan {
	t.Helper()
	files, err := plan.Example("frontier", time.Now())
	must(t, err)
	folder := fstest.MapFS{}
	for name, data := range files {
		folder[name] = &fstest.MapFile{Data: []byte(names.Replace(string(data)))}
	}
	p, err := plan.Load(folder)
	must(t, err)
	return p
}

// newFrontierWorld applies the frontier example, and returns the token of a responder.
func newFrontierWorld(t *testing.T, change func(*plan.Plan)) (w *world, responder string) {
	t.Helper()
	p := newFrontierPlan(t, strings.NewReplacer("globex-2", "sim-small")) // A fallback must be a model that is served.
	if change != nil {
		change(p)
	}
	w = newWorld(t, nil)
	responder = w.member("safety-1", "responder")
	w.member("approver-1", "approver")
	w.member("approver-2", "approver")
	w.applyPlan(p, 0)
	return w, responder
}

func (w *world) expectFrontierPlaybook(id string) (in api.Incident) {
	w.t.Helper()
	testx.WaitFor(w.t, "the incident suggests its playbook", func() bool {
		isOpen := core.Read(w.c.Core, func(s *state.State) bool { return s.Book().Incident(id) != nil })
		if isOpen {
			w.ok(200, "GET", "/incidents/"+id, "", &in)
		}
		return in.Step != nil && in.Step.Action.Is(words.Contain) && in.Step.Action.ID == "withdraw-a-capability"
	})
	return in
}

const stopGlobex = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["globex-3"]},"reason":"r"}`

func TestFirstMinutes_AFailedEvalFiresTheTrigger(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, responder := newFrontierWorld(t, nil)
		w.ok(200, "POST", "/signals/evaluation", `{"name":"weapons-uplift","model":"globex-3","failed":true}`, nil)
		if in := w.expectFrontierPlaybook("i-1"); in.Title != "globex-3 failed the eval weapons-uplift" || in.Severity != "SEV-1" {
			t.Errorf("got %q at %s", in.Title, in.Severity)
		}
		if _, problem, _ := w.by(responder, "POST", "/corrections", stopGlobex); problem != nil {
			t.Errorf("the responder cannot stop the model: %+v", problem)
		}
	})
}

func TestFirstMinutes_AnIncidentFromACaseSuggestsThePlaybook(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newFrontierWorld(t, nil)
		w.ok(200, "POST", "/signals/evaluation", `{"name":"biology","model":"globex-3","failed":true}`, nil)
		w.open(`{"title":"t","severity":"SEV-1","cases":["t-1"]}`)
		w.expectFrontierPlaybook("i-1")
	})
}

func TestFirstMinutes_ARefusalNamesTheRuleAndTheContract(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, responder := newFrontierWorld(t, func(p *plan.Plan) {
			i := slices.IndexFunc(p.Authority, func(r authority.Rule) bool { return r.TermsForbid })
			p.Authority[i].Roles = []authority.Role{authority.Commander}
		})
		w.refused(responder, "/corrections", stopGlobex, "not_authorised",
			"(approval rule: against-an-agreement, which applies because the contract terms health of hospital-network require 30m of notice in section 4.2)")
	})
}

func TestFirstMinutes_ADeclaredUseEndsNoExposure(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newExposureWorld(t)
		id := w.contain(1, `"kind":"use","params":{"use_case":"weapons"},"scope":{"models":["sim-small"]}`)
		w.awaitQuestions(id)
		var in api.Incident
		w.ok(200, "GET", "/incidents/"+id, "", &in)
		if in.Step.Repairs != "c-1" {
			t.Errorf("the next step is %s", in.Step.Line())
		}
		w.create(`{"incident":"i-1","reason":"r","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}}`)
		testx.WaitFor(t, "the exposure is counted until the stop", func() bool {
			return core.Read(w.c.Core, func(s *state.State) bool { return s.Measures.Exposure(id).Correction == "c-2" })
		})
		other := w.create(`{"reason":"r","kind":"use","params":{"use_case":"medical"},"scope":{"all":true}}`)
		if !strings.Contains(jsonText(other.Warnings), "declared_only") {
			t.Errorf("got the warnings %+v", other.Warnings)
		}
	})
}

func TestFirstMinutes_FilingsAskAboutAnImminentRisk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newFrontierWorld(t, nil)
		suggests := func(steps []api.Step, verb words.Verb) bool {
			return slices.ContainsFunc(steps, func(s api.Step) bool { return s.Action.Is(verb) })
		}
		w.open(`{"title":"t","harm":[{"harm":"catastrophic_risk"}]}`)
		var in api.Incident
		w.ok(200, "GET", "/incidents/i-1", "", &in)
		if !suggests(in.OtherSteps, words.SetTime) {
			t.Errorf("nobody is asked: %s", jsonText(in.OtherSteps))
		}
		var list api.FilingList
		w.ok(200, "POST", "/incidents/i-1/regimes/us-ca-sb53", `{"answer":"yes","reason":"counsel says so"}`, &list)
		if !suggests(list.OtherSteps, words.WriteFilingField) {
			t.Errorf("the reason is quoted without a word: %s", jsonText(list.OtherSteps))
		}
		in = w.step("i-1/times", `{"name":"imminent_risk_found_at","status":"unknown","reason":"there is none"}`)
		if suggests(in.OtherSteps, words.SetTime) {
			t.Error("the question is asked again")
		}
	})
}

func TestFirstMinutes_TheRunLeadsToTheStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newFrontierWorld(t, func(p *plan.Plan) {
			b := p.Playbook("withdraw-a-capability")
			b.Steps = b.Steps[2:] // It begins with the decision.
			b.Steps[0].After = nil
		})
		expectRun := func(step string) {
			t.Helper()
			var in api.Incident
			w.ok(200, "GET", "/incidents/i-1", "", &in)
			if !in.Step.Action.Is(words.AdvanceRun) || !strings.Contains(in.Step.Says, step) {
				t.Errorf("the next step is %s", in.Step.Line())
			}
		}
		w.open(`{"title":"t"}`)
		w.ok(201, "POST", "/runs", `{"playbook":"withdraw-a-capability","incident":"i-1","reason":"r"}`, nil)
		expectRun("what now")
		w.ok(200, "POST", "/runs/r-1/decide", `{"step":"what now","choice":"take it away","reason":"r"}`, nil)
		expectRun("take it away")
	})
}

func TestFirstMinutes_AnInternalModelIsNoCustomersConcern(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newFrontierWorld(t, nil)
		preview := w.create(strings.Replace(stopGlobex, "globex-3", "globex-4-preview", 1))
		if strings.Contains(jsonText(preview.Warnings), "hospital-network") {
			t.Errorf("got the warnings %+v", preview.Warnings)
		}
		both := w.create(`{"kind":"stop","params":{"level":"L4"},"scope":{"models":["globex-3","globex-4-preview"]},"reason":"r"}`)
		if !strings.Contains(jsonText(both.Warnings), "terms of hospital-network") || len(both.Held) != 2 || both.Except != nil {
			t.Fatalf("got %s", jsonText(both))
		}
		if models := w.get(both.Held[0]).Scope.Models; !slices.Equal(models, []string{"globex-3"}) {
			t.Errorf("the hospital's stop names %v", models)
		}
	})
}

func TestFirstMinutes_AnUnusedModelRefusesNoDependentSystem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = append(c.Models, api.Model{Name: "sim-coder"}) })
		p := newFrontierPlan(t, strings.NewReplacer("globex-2", "sim-small", "globex-3", "sim-large", "globex-4-preview", "sim-coder"))
		w.member("approver-1", "approver")
		w.member("approver-2", "approver")
		w.applyPlan(p, 0)
		w.create(`{"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["sim-coder"],"tiers":["vetted"]},"fallback":"none","reason":"r"}`)
		stop := w.create(`{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large","sim-coder"]},"fallback":"sim-small","reason":"r"}`)
		i := slices.IndexFunc(stop.Warnings, func(x api.Warning) bool { return x.Code == "hold_down" && x.Dependant == "hospital-network" })
		if i < 0 || !strings.Contains(stop.Warnings[i].Detail, "sim-small first") || strings.Contains(stop.Warnings[i].Detail, "c-1 refuses") {
			t.Errorf("got the warnings %+v", stop.Warnings)
		}
	})
}

func TestFirstMinutes_AConfirmationWaitsForThoseWhoNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.member("approver-1", "approver")
		w.member("approver-2", "approver")
		w.member("commander-1", "commander")
		w.applyPlan(newFrontierPlan(t, strings.NewReplacer("globex-2", "sim-small")), 0)
		w.open(`{"title":"t"}`)
		stop := w.create(`{"incident":"i-1","kind":"stop","params":{"level":"L4"},"scope":{"models":["globex-3"]},"reason":"r"}`)
		for _, tc := range []struct{ role, want string }{
			{"approver", "approver-1 approver-2"},
			{"commander", "approver-1 approver-2 commander-1"}, // One commander is not enough.
		} {
			w.step("i-1/marking", `{"reason":"r","marking":{"tlp":"RED","need_to_know":{"roles":["administrator","`+tc.role+`"]}}}`)
			if got := strings.Join(w.get(stop.ID).Ratification.CanAnswer, " "); got != tc.want {
				t.Errorf("with the role %s on the list, the stop waits for %s", tc.role, got)
			}
		}
	})
}

package control

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/plan"
	"andon/playbook"
)

// book is a playbook with a temporary containment, a variable and steps.
const book = `{"name":"leak","description":"Answers leak","vars":[{"name":"org"},{"name":"note","default":"look at the record"}],
 "stop_gap":{"corrections":[{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m"},"scope":{"orgs":["__org__:value"]},"reason":"gap"},
   {"kind":"stop","params":{"level":"L1"},"scope":{"models":["sim-large"],"orgs":["__org__:value"]},"reason":"gap"}],"for":"2h"},
 "steps":[{"name":"limit","correction":{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"orgs":["__org__:value"]},"reason":"narrow"},"for":"12h"},
  {"name":"look","task":{"do":"__note__:value","who":"commander","within":"1h"}},
  {"name":"wait","wait":"10m"},
  {"name":"ask","decision":{"question":"contained?","options":["yes","no"],"default":"no","within":"15m"}},
  {"name":"stop","if":{"step":"ask","is":["no"]},"correction":{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"broad"},"confirm":true}],
 "exit":["nothing for an hour"]}`

// playWorld returns a world with a clock and a plan with these playbooks.
func playWorld(t *testing.T, books ...string) *world {
	t.Helper()
	w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), nil)
	w.applyPlan(w.plan(books...), 0)
	return w
}

func (w *world) plan(books ...string) *plan.Plan {
	w.t.Helper()
	return examplePlan(w.t, func(p *plan.Plan) {
		p.ReviewBy = plan.Date{Time: w.clock.Now().AddDate(1, 0, 0)}
		p.Authority, p.Limits = nil, nil // the built-in rules
		for _, text := range books {
			var b playbook.Playbook
			must(w.t, json.Unmarshal([]byte(text), &b))
			b.Owner = p.Teams[0].Name
			p.Playbooks = append(p.Playbooks, b)
		}
	})
}

// joins creates an operator without approvals and returns the token.
func (w *world) joins(name, role string) string {
	w.t.Helper()
	token, hash := operators.Secret(operators.TokenPrefix)
	_, err := w.c.Execute(w.t.Context(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: entry.TypeOperator, Body: entry.OperatorBody{ID: fmt.Sprintf("op-%d", s.NOperators+1), Name: name, Role: role, Token: hash}}}, nil
	})
	must(w.t, err)
	return token
}

func (w *world) run(id string) api.Run {
	w.t.Helper()
	var v api.Run
	w.ok(200, "GET", "/runs/"+id, "", &v)
	return v
}

func runStep(v *api.Run, name string) api.RunStepState {
	for _, s := range v.Steps {
		if s.Name == name {
			return s
		}
	}
	return api.RunStepState{}
}

func runDoing(v *api.Run) string {
	var out []string
	for _, p := range v.Pending {
		out = append(out, p.Do+" "+p.Step)
	}
	return strings.Join(out, ", ")
}

func TestARunFromBeginningToEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		p := w.bad(422, "invalid_field", "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"seen","incident":"i-1"}`)
		if p.Field != "incident" || !strings.Contains(p.Detail, "no incident") {
			t.Errorf("%+v", p)
		}
		var in api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"answers leak"}`, &in)
		var v api.Run
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"seen","incident":"`+in.ID+`"}`, &v)
		if v.ID != "r-1" || v.Plan != 1 || runStep(&v, "limit").State != "done" || !runStep(&v, "limit").Auto || runDoing(&v) != "done look" {
			t.Fatalf("%s", jsonText(v))
		}
		k := w.get(runStep(&v, "limit").Correction)
		if k.Scope.Orgs[0] != "acme" || k.Incident != in.ID || !k.ExpiresAt.Equal(w.clock.Now().Add(12*time.Hour)) || k.CreatedBy != "op-1" {
			t.Fatalf("%s", jsonText(k))
		}
		// A new plan does not change runs that have started.
		admin, cam := w.token, w.joins("cam", "commander")
		w.do("POST", apiRoot+"/plan", applyBody(t, w.plan(strings.Replace(book, `"L3"`, `"L4"`, 1)), 1), nil)
		w.token = cam
		w.ok(200, "POST", "/approvals/a-1/approve", `{"reason":"r"}`, nil)
		w.token = admin
		if v = w.run("r-1"); !v.Changed {
			t.Error("nobody is told that the plan changed")
		}
		w.bad(409, "run_state", "POST", "/runs/r-1/confirm", `{"step":"stop"}`)
		w.bad(404, "not_found", "POST", "/runs/r-1/done", `{"step":"nothing","note":"n"}`)
		w.bad(409, "run_state", "POST", "/runs/r-1/done", `{"step":"wait","note":"n"}`)
		w.bad(422, "invalid_field", "POST", "/runs/r-1/done", `{"step":"look"}`)
		w.ok(200, "POST", "/runs/r-1/done", `{"step":"look","note":"three orgs"}`, &v)
		if s := runStep(&v, "wait"); s.State != "ready" || !s.Due.Equal(w.clock.Now().Add(10*time.Minute)) {
			t.Fatalf("%+v", s)
		}
		// Pausing a run stops its timers.
		w.ok(200, "POST", "/runs/r-1/pause", `{"reason":"shift changes"}`, &v)
		w.clock.advance(time.Hour)
		w.c.recordOnce(t.Context())
		if v = w.run("r-1"); runStep(&v, "wait").State != "ready" || runDoing(&v) != "resume " {
			t.Fatalf("%s", jsonText(v))
		}
		if p := w.bad(409, "run_state", "POST", "/runs/r-1/skip", `{"step":"wait","reason":"r"}`); p.Hint != "andon playbooks runs resume r-1" {
			t.Errorf("a run that is paused: %+v", p)
		}
		w.ok(200, "POST", "/runs/r-1/resume", `{}`, &v)
		w.restart() // a restart does not change that
		w.clock.advance(9 * time.Minute)
		w.c.recordOnce(t.Context())
		if v = w.run("r-1"); runStep(&v, "wait").State != "ready" {
			t.Fatal("the wait was over too early")
		}
		w.clock.advance(2 * time.Minute)
		w.c.recordOnce(t.Context())
		if v = w.run("r-1"); runDoing(&v) != "decide ask" {
			t.Fatalf("%s", jsonText(v))
		}
		if p := w.bad(422, "invalid_field", "POST", "/runs/r-1/decide", `{"step":"ask","choice":"maybe","reason":"r"}`); !slices.Equal(p.Allowed, []string{"yes", "no"}) {
			t.Errorf("%+v", p)
		}
		w.clock.advance(16 * time.Minute) // without a decision
		w.c.recordOnce(t.Context())
		v = w.run("r-1")
		if s := runStep(&v, "ask"); s.Choice != "no" || !s.Auto || s.By != core.System || runDoing(&v) != "confirm stop" {
			t.Fatalf("%s", jsonText(v))
		}
		w.ok(200, "POST", "/runs/r-1/confirm", `{"step":"stop","note":"still going"}`, &v)
		if k := w.get(runStep(&v, "stop").Correction); k.Params.Level != "L3" || runDoing(&v) != "met " {
			t.Fatalf("what runs is not what began: %s", jsonText(k))
		}
		w.bad(409, "run_state", "POST", "/runs/r-1/confirm", `{"step":"stop"}`)
		if p := w.bad(409, "run_state", "POST", "/runs/r-1/end", `{}`); len(p.Allowed) != 1 || !strings.Contains(p.Allowed[0], "criterion 1") {
			t.Errorf("%+v", p)
		}
		w.bad(409, "run_state", "POST", "/runs/r-1/met", `{"criterion":2,"note":"n"}`)
		w.ok(200, "POST", "/runs/r-1/met", `{"criterion":1,"note":"dashboard 7"}`, &v)
		w.bad(409, "run_state", "POST", "/runs/r-1/met", `{"criterion":1,"note":"again"}`)
		v = api.Run{} // without the warnings of earlier answers
		w.ok(200, "POST", "/runs/r-1/end", `{}`, &v)
		// The stop was split, because the plan gives a dependant a notice period. Both
		// corrections belong to the run.
		if v.State != "ended" || len(v.Corrections) != 2+len(runStep(&v, "stop").Others) || len(runStep(&v, "stop").Others) == 0 {
			t.Fatalf("%s", jsonText(v))
		}
		for _, k := range v.Corrections {
			if k.State != "active" {
				t.Errorf("%+v: the end of a run lifts nothing", k)
			}
		}
		w.bad(409, "run_state", "POST", "/runs/r-1/pause", `{"reason":"r"}`)
		was := jsonText(v)
		w.restart()
		if is := jsonText(w.run("r-1")); is != was {
			t.Errorf("after a restart:\n%s\n%s", is, was)
		}
	})
}

// TestARunInAnExercise checks that a run in an exercise refuses no requests, contacts nobody
// outside, and is marked wherever it shows.
func TestARunInAnExercise(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		var in api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"drill","kind":"exercise"}`, &in)
		var v api.Run
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"drill","incident":"`+in.ID+`"}`, &v)
		if k := w.get(runStep(&v, "limit").Correction); k.Mode != correction.Shadow {
			t.Fatalf("%s", jsonText(k))
		}
		if !v.Exercise || !strings.HasPrefix(runStep(&v, "look").What, "practice only, without contacting anyone outside: look") {
			t.Errorf("%s", jsonText(v))
		}
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"drill","incident":"`+in.ID+`"}`, &v)
		k := w.get(v.Corrections[1].ID)
		if k.Mode != correction.Shadow || !k.Exercise || k.Ratification != nil {
			t.Fatalf("%s", jsonText(k))
		}
		if d := w.decision("POST", "/decisions", asking(`,"incident":"`+in.ID+`"`, stopIt)); !d.Exercise {
			t.Errorf("%s", jsonText(d))
		}
		w.expectExerciseItems("incident", "run", "decision")
		w.clock.advance(30 * 24 * time.Hour) // Reviews are now overdue, and the decision can time out at any moment.
		w.expectExerciseItems("incident", "run")
	})
}

// expectExerciseItems checks that the overview has items of these kinds, and that no item of an exercise looks real.
func (w *world) expectExerciseItems(kinds ...string) {
	w.t.Helper()
	var o api.Overview
	w.ok(200, "GET", "/overview", "", &o)
	for _, x := range o.Waiting {
		needsMark := slices.Contains([]string{"incident", "run", "decision", "ratification", "approval"}, x.Kind)
		if needsMark && !strings.HasPrefix(x.Says, "EXERCISE: ") {
			w.t.Errorf("it looks real: %s", jsonText(x))
		}
	}
	for _, kind := range kinds {
		if !slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind == kind }) {
			w.t.Errorf("no item has the kind %s: %s", kind, jsonText(o.Waiting))
		}
	}
}

// TestClosingEndsRuns checks that nobody is asked to continue a run whose steps would be refused.
func TestClosingEndsRuns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		for _, kind := range []string{"incident", "exercise"} {
			in := w.open(`{"title":"answers leak","kind":"` + kind + `","severity":"SEV-3"}`)
			var v api.Run
			w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"seen","incident":"`+in.ID+`"}`, &v)
			closing := `{"reason":"exercise_ended"}`
			if kind == "incident" {
				closing = `{"reason":"false_positive","owners":{"` + runStep(&v, "limit").Correction + `":"ann"}}`
			}
			w.step(in.ID+"/close", closing)
			if v = w.run(v.ID); v.State != "aborted" || v.Note != in.ID+" was closed" || len(v.Pending) > 0 {
				t.Errorf("%s: %s", kind, jsonText(v))
			}
		}
		w.restart()
	})
}

func TestRunsThatAreRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		broken := strings.Replace(book, `{"models":["sim-large"]},"reason":"broad"`, `{"models":["gpt"]},"reason":"broad"`, 1) // a plan with it would be refused
		w := playWorld(t, book,
			`{"name":"only-gap","stop_gap":{"corrections":[{"kind":"stop","params":{"level":"L1"},"scope":{"models":["sim-large"]},"reason":"r"}],"for":"1h"},"steps":[],"exit":[]}`)
		for name, tc := range map[string]struct {
			path, body, code string
			status           int
			field, says      string
		}{
			"no reason":      {"/runs", `{"playbook":"leak"}`, "invalid_field", 422, "reason", ""},
			"no such":        {"/runs", `{"playbook":"leek","reason":"r"}`, "not_found", 404, "", `no playbook named "leek"`},
			"neither":        {"/runs", `{"reason":"r"}`, "invalid_field", 422, "playbook", "Give either"},
			"both":           {"/runs", `{"playbook":"leak","inline":` + book + `,"reason":"r"}`, "invalid_field", 422, "playbook", "Give either"},
			"no variable":    {"/runs", `{"playbook":"leak","reason":"r"}`, "invalid_playbook", 422, "vars.org", "no default"},
			"variable":       {"/runs", `{"playbook":"leak","vars":{"org":"a\nb"},"reason":"r"}`, "invalid_playbook", 422, "vars.org", "one line"},
			"unknown model":  {"/runs", `{"inline":` + broken + `,"vars":{"org":"acme"},"reason":"r"}`, "unknown_model", 422, "steps[4].correction.scope.models[0]", `step "stop"`},
			"inline circle":  {"/runs", `{"inline":{"name":"x","steps":[{"name":"a","after":["a"],"wait":"1m"}],"exit":["x"]},"reason":"r"}`, "invalid_playbook", 422, "steps[0].after[0]", "itself"},
			"inline unknown": {"/runs", `{"inline":{"name":"x","stepz":[]},"reason":"r"}`, "unknown_field", 400, "inline.stepz", ""},
			"gap alone":      {"/runs", `{"playbook":"only-gap","reason":"r"}`, "invalid_playbook", 422, "steps", "Apply its temporary containment instead"},
			"no gap":         {"/playbooks/nothing/stop-gap", `{"reason":"r"}`, "not_found", 404, "", ""},
			"named twice":    {"/playbooks/leak/stop-gap", `{"playbook":"leak","reason":"r"}`, "invalid_field", 422, "playbook", "URL already names"},
		} {
			if p := w.bad(tc.status, tc.code, "POST", tc.path, tc.body); p.Field != tc.field || !strings.Contains(p.Detail, tc.says) {
				t.Errorf("%s: %+v", name, p)
			}
		}
		if w.revision() != 0 {
			t.Fatal("something was applied")
		}
		// Starting the same run again is refused unless the request confirms it.
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"r"}`, nil)
		if p := w.bad(409, "run_exists", "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"r"}`); !strings.Contains(p.Detail, "r-1") {
			t.Errorf("%+v", p)
		}
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"globex"},"reason":"r"}`, nil)
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"r","again":true}`, nil)
	})
}

// TestARunWhoseStarterHasLeft checks that the run waits, reports that once, and continues
// in the name of the operator who resumes it.
func TestARunWhoseStarterHasLeft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, strings.Replace(book, `"confirm":true`, `"confirm":false`, 1))
		admin, bea := w.token, w.joins("bea", "commander")
		w.token = bea
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"r"}`, nil)
		w.token = admin
		w.ok(200, "POST", "/runs/r-1/done", `{"step":"look","note":"n"}`, nil)
		w.ok(200, "POST", "/runs/r-1/skip", `{"step":"wait","reason":"no time"}`, nil)
		w.do("DELETE", apiRoot+"/operators/op-2", `{"reason":"left"}`, nil)
		var v api.Run
		w.ok(200, "POST", "/runs/r-1/decide", `{"step":"ask","choice":"no","reason":"r"}`, &v)
		if s := runStep(&v, "stop"); s.State != "ready" || !strings.Contains(s.Held, "no longer an operator") || runDoing(&v) != "resume stop" {
			t.Fatalf("%s", jsonText(v))
		}
		size := w.c.Cfg.Log.Size()
		for range 5 {
			w.c.recordOnce(t.Context())
		}
		must(t, w.c.Cfg.Log.Read(t.Context(), size, w.c.Cfg.Log.Size(), func(e ledger.Entry) error {
			if strings.HasPrefix(e.Type, "run.") {
				t.Errorf("it says so again: %s %s", e.Type, e.Body)
			}
			return nil
		}))
		w.ok(200, "POST", "/runs/r-1/resume", `{"reason":"I take over"}`, &v)
		if s := runStep(&v, "stop"); v.By != "op-1" || s.State != "done" || w.get(s.Correction).CreatedBy != "op-1" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

// TestAStepThatFails checks that the run waits until an operator retries or skips the step.
func TestAStepThatFails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		lists := strings.Replace(book, `"scope":{"models":["sim-large"]},"reason":"broad"},"confirm":true`, `"scope":{"lists":["banned"]},"reason":"broad"}`, 1)
		w := playWorld(t, lists)
		w.ok(201, "PUT", "/lists/banned?dimension=users&reason=drill", "alice\n", nil)
		w.ok(201, "POST", "/runs", `{"playbook":"leak","vars":{"org":"acme"},"reason":"r"}`, nil)
		w.ok(204, "DELETE", "/lists/banned?reason=r", "", nil)
		w.ok(200, "POST", "/runs/r-1/done", `{"step":"look","note":"n"}`, nil)
		w.ok(200, "POST", "/runs/r-1/skip", `{"step":"wait","reason":"no time"}`, nil)
		var v api.Run
		w.ok(200, "POST", "/runs/r-1/decide", `{"step":"ask","choice":"no","reason":"r"}`, &v)
		if s := runStep(&v, "stop"); s.State != "failed" || s.Code != "unknown_list" || runDoing(&v) != "retry stop" {
			t.Fatalf("%s", jsonText(v))
		}
		w.do("PUT", apiRoot+"/lists/banned?dimension=users&reason=drill", "alice\n", nil)
		w.ok(200, "POST", "/runs/r-1/retry", `{"step":"stop","reason":"the list is back"}`, &v)
		if runStep(&v, "stop").State != "done" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

func TestAStopGap(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		var v api.Run
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, &v)
		g := v.StopGap
		if g == nil || len(v.Corrections) != 2 || g.Then != playbook.Stay || !g.DecideBy.Equal(w.clock.Now().Add(2*time.Hour)) || !g.ExpiresAt.Equal(g.DecideBy.Add(playbook.Grace)) || runDoing(&v) != "decide " {
			t.Fatalf("%s", jsonText(v))
		}
		if k := w.get("c-1"); !k.ExpiresAt.Equal(g.ExpiresAt) || w.revision() != 2 {
			t.Fatalf("%s", jsonText(k))
		}
		w.bad(409, "run_exists", "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`)
		alarms := func(after time.Duration, want string) {
			t.Helper()
			w.clock.advance(after)
			for range 3 {
				w.c.recordOnce(t.Context())
			}
			if got := strings.Join(w.run("r-1").StopGap.Alarms, " "); got != want {
				t.Fatalf("alarms %q, want %q", got, want)
			}
		}
		alarms(59*time.Minute, "")
		alarms(2*time.Minute, "half")
		alarms(45*time.Minute, "half last")
		w.bad(422, "invalid_field", "POST", "/runs/r-1/decide", `{"choice":"extend","for":"4d","reason":"r"}`)
		if p := w.bad(422, "invalid_field", "POST", "/runs/r-1/decide", `{"choice":"stay","reason":"r"}`); !slices.Equal(p.Allowed, playbook.GapChoices) {
			t.Errorf("%+v", p)
		}
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"extend","for":"1h","reason":"a fix is near"}`, &v)
		if v.StopGap.Extended != 1 || len(v.StopGap.Alarms) != 0 || !v.StopGap.DecideBy.Equal(w.clock.Now().Add(time.Hour)) {
			t.Fatalf("%s", jsonText(v))
		}
		alarms(2*time.Hour, "half last overdue")
		if k := w.get("c-2"); k.State != "active" {
			t.Fatal("a late decision loosened")
		}
		// Without a decision for days, the correction stays in force and is extended by a day
		// at a time.
		for range 30 {
			w.clock.advance(6 * time.Hour)
			for range 3 {
				w.c.recordOnce(t.Context())
			}
			if k := w.get("c-2"); k.State != "active" {
				t.Fatal("it lapsed")
			} else if left := k.ExpiresAt.Sub(w.clock.Now()); left < 6*time.Hour || left > 25*time.Hour {
				t.Fatal("it stands for", left)
			}
		}
		// A responder may not let it lapse; a commander may.
		admin := w.token
		w.token = w.joins("rob", "responder")
		w.bad(403, "forbidden", "POST", "/runs/r-1/decide", `{"choice":"lapse","reason":"r"}`)
		w.token = admin
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"replace","reason":"it goes on"}`, &v)
		if v.ID != "r-2" || v.From != "r-1" || runStep(&v, "limit").State != "done" || v.Vars["org"] != "acme" {
			t.Fatalf("%s", jsonText(v))
		}
		if v = w.run("r-1"); v.State != "ended" || v.StopGap.Choice != "replace" || v.StopGap.Next != "r-2" || w.get("c-1").State != "active" {
			t.Fatalf("%s", jsonText(v))
		}
		w.bad(409, "run_state", "POST", "/runs/r-1/decide", `{"choice":"extend","reason":"r"}`)
		was := jsonText(v)
		w.restart()
		if is := jsonText(w.run("r-1")); is != was {
			t.Errorf("after a restart:\n%s\n%s", is, was)
		}
	})
}

// TestAStopGapThatLapses checks that a temporary containment only ends at its time if its
// playbook says so.
func TestAStopGapThatLapses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, strings.Replace(book, `"for":"2h"}`, `"for":"2h","then":"lapse"}`, 1))
		var v api.Run
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, &v)
		end := w.clock.Now().Add(2 * time.Hour)
		if g := v.StopGap; !g.ExpiresAt.Equal(end) || !g.DecideBy.Equal(end.Add(-15*time.Minute)) {
			t.Fatalf("%s", jsonText(v))
		}
		w.clock.advance(2*time.Hour - time.Second)
		for range 4 {
			w.c.recordOnce(t.Context())
		}
		if v = w.run("r-1"); v.State != "running" || !v.StopGap.Overdue || w.get("c-1").State != "active" {
			t.Fatalf("%s", jsonText(v))
		}
		w.clock.advance(time.Minute)
		for range 4 {
			w.c.recordOnce(t.Context())
		}
		if v = w.run("r-1"); v.State != "ended" || !strings.Contains(v.Note, "nobody decided in time") || w.get("c-1").State != "expired" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

// TestAStopGapWithDependants checks that a stop is split for each dependant that gets its
// fallback first, and that all parts belong to the temporary containment.
func TestAStopGapWithDependants(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cut := `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"gap"}`
		w := playWorld(t, `{"name":"cut","stop_gap":{"corrections":[`+cut+`,`+cut+`],"for":"1h"},"steps":[],"exit":[]}`)
		var v api.Run
		w.ok(201, "POST", "/playbooks/cut/stop-gap", `{"reason":"r"}`, &v)
		var l api.CorrectionList
		w.ok(200, "GET", "/corrections", "", &l)
		if len(l.Corrections) <= 2 || len(v.Corrections) != len(l.Corrections) {
			t.Fatalf("%d in force, %s", len(l.Corrections), jsonText(v.Corrections))
		}
		for _, k := range l.Corrections {
			if !k.ExpiresAt.Equal(v.StopGap.ExpiresAt) {
				t.Errorf("%s ends at %v", k.ID, k.ExpiresAt)
			}
		}
		if !slices.Equal(v.StopGap.Options, []string{"extend", "lapse"}) {
			t.Error(v.StopGap.Options)
		}
		w.bad(422, "invalid_playbook", "POST", "/runs/r-1/decide", `{"choice":"replace","reason":"r"}`)
	})
}

// TestAStopGapIsAllOrNothing checks that nothing is applied if the ledger fails or one of
// the corrections is refused.
func TestAStopGapIsAllOrNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		for _, fail := range []error{ledger.ErrFull, errDisk} {
			w.log.set(fail)
			if resp := w.do("POST", apiRoot+"/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"r"}`, nil); resp.StatusCode < 500 {
				t.Error(resp.Status)
			}
			w.log.set(nil)
			var l api.RunList
			w.ok(200, "GET", "/runs", "", &l)
			if w.revision() != 0 || len(l.Runs) != 0 {
				t.Fatal("half of it was applied")
			}
		}
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"r"}`, nil)
	})
}

func TestARefusedLapseSaysWhatToRun(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.stop()
		w.clock = &clock{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
		w.start()
		com, approver := w.member("com", "commander"), w.member("ap1", "approver")
		strict := w.plan(book)
		strict.Authority = []authority.Rule{house[0], house[2], house[4]}
		w.applyPlan(strict, 0)
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, nil)
		const lapse = `{"choice":"lapse","reason":"r"}`
		_, p, _ := w.by(com, "POST", "/runs/r-1/decide", lapse)
		if p == nil || p.Code != "approval_needed" || !strings.Contains(p.Detail, "1 other ") || !strings.Contains(p.Hint, "andon lift c-1 c-2 --reason") {
			t.Fatalf("%+v", p)
		}
		a := w.asked(com, "/corrections/c-1/lift", `{"reason":"r","also":["c-2"]}`)
		w.by(approver, "POST", "/approvals/"+a.ID+"/approve", `{}`)
		w.c.recordOnce(t.Context())
		if v := w.run("r-1"); v.State != "ended" {
			t.Error("after the lift the run is", v.State)
		}
	})
}

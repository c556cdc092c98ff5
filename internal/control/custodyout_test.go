package control

import (
	"strings"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/testx/bubble"
)

// custodyWorld returns a case about sim-large with two copies of its weights, of which bea
// holds m-1, and with everything else that sealing requires.
func custodyWorld(t *testing.T, more string) (*world, func(who, path, body, lacks string) custody.CaseView) {
	w := clocked(t)
	tok := w.staff("bea", "cem", "dan")
	step := func(who, path, body, lacks string) custody.CaseView {
		t.Helper()
		p, v := w.as(tok[who], "POST", "/custody"+path, body)
		switch {
		case lacks == "" && p != nil:
			t.Fatalf("%s %s: %v", who, path, p)
		case lacks != "" && (p == nil || !strings.Contains(p.Error()+p.Hint, lacks)):
			t.Fatalf("%s %s: %v, want %q", who, path, p, lacks)
		}
		return v
	}
	step("ann", "", `{"level":"L6","models":["sim-large"],"reason":"r","legal_basis":"l","cooling_off":"1h"`+more+`}`, "")
	step("ann", "/case-1/copies", `{"kind":"weights","location":"bucket-1","holder":"acme","digest":"`+digestA+`"}`, "")
	step("ann", "/case-1/copies", `{"kind":"partner","location":"its cluster","holder":"initech","digest":"`+digestA+`"}`, "")
	step("ann", "/case-1/credentials", `{"name":"upstream sim","withdrawn":true,"evidence":"ticket 5"}`, "")
	step("ann", "/case-1/transfers", `{"copy":"m-1","to":"Bea","holder":"vault","location":"safe 3","seal":"seal 17"}`, "")
	step("bea", "/case-1/transfers/t-1/accept", `{"digest":"`+digestA+`"}`, "")
	return w, step
}

const inventoryOfTwo = `{"statement":"all","none":["checkpoint","replica","backup"]}`

// destroyAll takes a sealed case through its destruction.
func destroyAll(w *world, step func(who, path, body, lacks string) custody.CaseView) custody.CaseView {
	step("ann", "/case-1/propose", `{"action":"destroy","reason":"r"}`, "")
	step("ann", "/case-1/legal-hold", `{"clear":true,"checked_by":"counsel","reference":"memo"}`, "")
	step("bea", "/case-1/approve", `{"action":"destroy","reason":"r"}`, "")
	step("cem", "/case-1/approve", `{"action":"destroy","reason":"r"}`, "")
	w.clock.advance(2 * time.Hour)
	step("bea", "/case-1/copies/m-1/destroy", `{"method":"shredded"}`, "")
	step("cem", "/case-1/copies/m-1/witness", `{"statement":"I saw it"}`, "")
	return step("ann", "/case-1/destroyed", `{"reason":"r"}`, "")
}

// TestACopyOutOfControl checks that the other copies can be sealed and destroyed, and that
// the case and the certificate name the remaining one.
func TestACopyOutOfControl(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, step := custodyWorld(t, "")
		step("ann", "/case-1/inventory", inventoryOfTwo, "")
		step("bea", "/case-1/approve", `{"action":"seal","reason":"r"}`, "")
		out := `{"since":"2026-11-20T00:00:00Z","known":"initech does not answer"}`
		step("ann", "/case-1/copies/m-9/out-of-control", out, "no model copy")
		step("ann", "/case-1/copies/m-2/out-of-control", `{"since":"2026-11-20T00:00:00Z","known":" "}`, "known")
		step("ann", "/case-1/copies/m-2/out-of-control", `{"since":"2999-11-20T00:00:00Z","known":"k"}`, "since")
		step("ann", "/case-1/seal", `{"reason":"r"}`, "copy m-2 (partner at its cluster) is not sealed")
		v := step("ann", "/case-1/copies/m-2/out-of-control", out, "")
		if len(v.Motion.Approvals) != 0 || v.Inventory != nil {
			t.Error("who approved before it was known still counts")
		}
		step("ann", "/case-1/inventory", inventoryOfTwo, "")
		for _, who := range []string{"bea", "cem"} {
			step(who, "/case-1/approve", `{"action":"seal","reason":"r"}`, "")
		}
		v = step("ann", "/case-1/seal", `{"reason":"r"}`, "")
		if len(v.Remain) != 1 || v.Remain[0] != "Model copy m-2 (partner at its cluster, held by initech) has been outside your control since 2026-11-20: initech does not answer" {
			t.Errorf("%q", v.Remain)
		}
		if c := certificate(t, w, "sealed", "L5"); len(c.Remaining()) != 1 || c.Remaining()[0].ID != "m-2" {
			t.Errorf("%+v", c.Copies)
		}
		step("ann", "/case-1/copies/m-2/destroy", `{"method":"shredded"}`, "propose to")
		destroyAll(w, step)
		w.restart()
		c := certificate(t, w, "destroyed", "L6")
		if len(c.Remaining()) != 1 || c.Remaining()[0].Out.Known != "initech does not answer" || c.Remaining()[0].Destroyed != nil || c.Copies[0].Destroyed == nil {
			t.Errorf("%+v", c.Copies)
		}
		c.Copies[0].Out = c.Copies[1].Out
		if c.Check() == nil {
			t.Error("a certificate says that a copy was destroyed and is out of control")
		}
		c.Copies[0].Destroyed = nil
		if c.Check() == nil {
			t.Error("a certificate says that a model was destroyed of which every copy remains")
		}
	})
}

// TestACopyThatComesBack checks that a recovered copy is sealed like any other, and that
// approvals have to be given again.
func TestACopyThatComesBack(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, step := custodyWorld(t, "")
		out := `{"since":"2026-11-20T00:00:00Z","known":"published"}`
		step("ann", "/case-1/copies/m-1/out-of-control", out, "")
		step("ann", "/case-1/copies/m-2/out-of-control", out, "")
		step("ann", "/case-1/inventory", inventoryOfTwo, "")
		step("ann", "/case-1/seal", `{"reason":"r"}`, "none can be sealed")
		step("cem", "/case-1/transfers", `{"copy":"m-1","to":"dan","holder":"vault","location":"safe 3","seal":"seal 18"}`, "")
		v := step("dan", "/case-1/transfers/t-2/accept", `{"digest":"`+digestA+`"}`, "")
		if v.Copies[0].Out != nil || v.Copies[0].Status != custody.CopySealed || v.Inventory != nil || len(v.Remain) != 1 {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestAnExerciseLeavesNothingBehind checks that the end of an exercise lifts its stops,
// including one that an earlier release left in force.
func TestAnExerciseLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, step := custodyWorld(t, `,"exercise":true`)
		step("ann", "/case-1/copies/m-2/out-of-control", `{"since":"2026-11-20T00:00:00Z","known":"k"}`, "")
		step("ann", "/case-1/inventory", inventoryOfTwo, "")
		step("bea", "/case-1/approve", `{"action":"seal","reason":"r"}`, "")
		step("cem", "/case-1/approve", `{"action":"seal","reason":"r"}`, "")
		step("ann", "/case-1/seal", `{"reason":"r"}`, "")
		w.bad(409, "in_custody", "POST", "/corrections/c-1/lift", `{"reason":"r"}`)
		destroyAll(w, step)
		if v := w.get("c-1"); v.State != "lifted" {
			t.Errorf("the stop of an exercise that is over is %s", v.State)
		}
		// An earlier release left this behind: raised to L6, and in force.
		v := w.create(`{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-small"]},"mode":"shadow","reason":"r"}`)
		_, err := w.c.Execute(t.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
			return []core.Draft{{Kind: custody.TypeRaised, Body: entry.ChangedBody{ID: v.ID, Level: "L6"}}}, nil
		})
		must(t, err)
		w.ok(200, "POST", "/corrections/"+v.ID+"/lift", `{"reason":"the exercise is over"}`, nil)
	})
}

// TestAnIncidentThatWasAnExerciseLeavesNothingBehind checks that only corrections which an
// operator takes over stay in force.
func TestAnIncidentThatWasAnExerciseLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/incidents", `{"title":"drill","kind":"exercise"}`, nil)
		for _, model := range []string{"sim-large", "sim-small"} {
			w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["` + model + `"]},"mode":"shadow","incident":"i-1","reason":"drill"}`)
		}
		w.ok(200, "POST", "/incidents/i-1/close", `{"reason":"exercise_ended","text":"done","owners":{"c-2":"ann"}}`, nil)
		if a, b := w.get("c-1"), w.get("c-2"); a.State != "lifted" || b.State != "active" {
			t.Errorf("c-1 is %s, and c-2, which has an owner, %s", a.State, b.State)
		}
		w.restart()
	})
}

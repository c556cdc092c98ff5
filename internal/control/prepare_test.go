package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

// waitThenApply returns a playbook whose second step applies a correction after an hour.
func waitThenApply(correction string) string {
	return `{"name":"later","description":"Applies a correction later","exit":["done"],
		"steps":[{"name":"wait","wait":"1h"},{"name":"apply","correction":` + correction + `}]}`
}

func warningCodes(all []api.Warning) []string {
	return slicesx.SortUnique(slicesx.Map(all, func(w api.Warning) string { return w.Code }))
}

func TestPrepare_EveryWaySaysTheSame(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`
		w := playWorld(t, waitThenApply(stop))
		w.gate("gw-1", true)
		w.create(stop)

		var preview api.Preview
		w.ok(200, "POST", "/corrections/preview", stop, &preview)
		want := warningCodes(preview.Warnings)
		if !slices.Contains(want, "duplicate") || len(preview.HoldDown) == 0 {
			t.Fatalf("the preview lacks the duplicate or the dependent system: %s", jsonText(preview))
		}

		var simulation api.Simulation
		w.ok(200, "POST", "/playbooks/later/simulate", `{}`, &simulation)
		simulated := simulation.Steps[1].Effect.Preview
		if got := warningCodes(simulated.Warnings); !slices.Equal(got, want) {
			t.Errorf("the simulation warns of %v, the preview of %v", got, want)
		}
		if got, want := jsonText([]any{simulated.Terms, simulated.HoldDown}), jsonText([]any{preview.Terms, preview.HoldDown}); got != want {
			t.Errorf("terms and dependent systems: the simulation has %s, the preview %s", got, want)
		}

		var run api.Run
		w.ok(201, "POST", "/runs", `{"playbook":"later","reason":"r"}`, &run)
		if got := warningCodes(run.Warnings); !slices.Equal(got, want) {
			t.Errorf("the run warns of %v, the preview of %v", got, want)
		}

		option := w.decision("POST", "/decisions", asking("", `{"title":"stop","apply":[`+stop+`]}`)).Options[1].Seen.Each[0]
		for _, warning := range preview.Warnings {
			if !slices.Contains(slices.Concat(option.Warnings, option.Terms, option.HoldDown), warning.Detail) {
				t.Errorf("the decision lacks the warning %s: %s", warning.Code, jsonText(option))
			}
		}
	})
}

func TestPrepare_RunWarnsOfStepThatWouldBeRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.ok(201, "PUT", "/lists/bad?dimension=orgs&reason=r", "acme\n", nil)
		p := w.plan(waitThenApply(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["bad"]},"reason":"r"}`))
		p.Authority = []authority.Rule{{Name: "alone", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Administrator}}}
		w.applyPlan(p, 0)
		var run api.Run
		w.ok(201, "POST", "/runs", `{"playbook":"later","reason":"r"}`, &run)
		if slices.Contains(warningCodes(run.Warnings), "refused_as_it_is") {
			t.Errorf("while the list exists: %s", jsonText(run.Warnings))
		}
		w.good(w.token, "DELETE", "/lists/bad?reason=r", "", nil)
		if got := w.run(run.ID).Warnings; len(got) != 1 || got[0].Code != "refused_as_it_is" || !strings.HasPrefix(got[0].Field, "scope.lists") {
			t.Errorf("after the list was removed: %s", jsonText(got))
		}
	})
}

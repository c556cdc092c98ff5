package app

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// Where Andon says that callers get a fallback, it names the corrections that refuse their calls anyway.
func TestAFallbackThatAnotherCorrectionRefusesIsNamed(t *testing.T) {
	t.Parallel()
	const all, some = "but c-1 refuses these requests", "but c-1 refuses some of these requests"
	for name, tc := range map[string]struct{ block, dependant, others, any string }{
		"the model":    {"org=globex model=sim-large", all, "", some},
		"the fallback": {"org=globex model=sim-small", all, "", some},
		"one user":     {"org=globex user=u-1", some, "", some},
		"another org":  {"org=acme model=sim-large", "", some, some},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t)
				desk := in.colleague("desk-1", "responder")
				globex, _ := in.withHeldDependant()
				in.printed(append(strings.Fields("block "+tc.block), "--reason", "r")...)
				check := func(where, text, before, want string) {
					t.Helper()
					if want != "" && !strings.Contains(text, before+", "+want) || want == "" && strings.Contains(text, before+", but") {
						t.Errorf("%s: want %q after %q in: %.3000s", where, want, before, text)
					}
				}
				page := func(path string) string { return textOf(desk.opens(path).main()) }

				check("the preview", in.printed("stop", "sim-large", "--preview"), "sim-small first", tc.dependant)
				check("the console's preview", page("/stop?do=stop&model=sim-large"), "sim-small first", tc.dependant)
				check("the preview's line", in.printed("stop", "sim-large", "--preview"), "sim-small instead", tc.any)
				if got := page("/stop?do=stop&model=sim-large"); !strings.Contains(got, "get sim-small instead, but") {
					t.Errorf("the choice of the fallback: %.3000s", got)
				}
				in.post("/decisions", `{"question":"Do we stop it?","within":"1h","options":[{"title":"stop it","apply":[{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}]}]}`)
				check("the option", page("/decisions/d-1"), "sim-large: sim-small", tc.any)
				check("the stop", in.printed("stop", "sim-large", "--reason", "r"), "(correction c-3)", tc.dependant)
				check("the page of the stop", page("/corrections/c-2"), "get responses from sim-small", tc.dependant)
				check("the page of the stop", page("/corrections/c-2"), "sim-small for sim-large", tc.others)
				check("the page of the dependant's stop", page("/corrections/c-3"), "Responses from sim-small", tc.dependant)
				check("the dependant's stop", in.printed("corrections", "c-3"), "get the fallback model sim-small", tc.dependant)
				if tc.dependant != all {
					in.expect("on the fallback", 200, globex, "sim-large")
				} else {
					in.expect("refused", 503, globex, "sim-large")
				}
			})
		})
	}
}

// A stop of one version in force decides for the callers of that version only, whichever is named first.
func TestWhatCallersGetInsteadIsFoundForEachVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"versions":["sim-large-0"]},"fallback":"none","reason":"r"}`)
		for _, versions := range []string{`,"versions":["sim-large-0","sim-large-1"]`, `,"versions":["sim-large-1","sim-large-0"]`, ""} {
			var p api.Preview
			in.command(in.a.OperatorToken, "POST", "/corrections/preview", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]`+versions+`},"reason":"r"}`, &p)
			got := map[string]string{}
			for _, i := range p.Instead {
				if i.Model == "sim-large" {
					got[strings.Join(i.Versions, " ")] = i.By + i.But
				}
			}
			if !maps.Equal(got, map[string]string{"sim-large-0": "", "sim-large-1": "sim-small"}) {
				t.Errorf("%s: %+v", versions, p.Instead)
			}
		}
	})
}

func TestInstead_FallbackPinnedToAStoppedVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme"}`)
		in.printed("pin", "sim-large", "sim-large-0", "--reason", "r")
		in.printed("stop", "--version", "sim-large-0", "--reason", "r", "--yes")
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"fallback":"sim-large","reason":"r"}`
		var preview api.Preview
		var made, shown api.Correction
		in.command(in.a.OperatorToken, "POST", "/corrections/preview", stop, &preview)
		in.command(in.a.OperatorToken, "POST", "/corrections", stop, &made)
		in.command(in.a.OperatorToken, "GET", "/corrections/"+made.ID, "", &shown)

		want := []api.Instead{{Model: "sim-small", RefusedBy: []api.Refuser{{ID: "c-2", All: true, AtFallback: true}}}}
		for where, got := range map[string][]api.Instead{"the preview": preview.Instead, "the answer": made.Instead, "the correction": shown.Instead} {
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s has %+v, want %+v", where, got, want)
			}
		}
		in.expect("a request to the stopped model", 503, key, "sim-small")
	})
}

func TestPreview_WarnsOfAStopThatLeavesCallersWithoutAModel(t *testing.T) {
	t.Parallel()
	stop := func(model, level string) string {
		return `{"kind":"stop","params":{"level":"` + level + `"},"scope":{"models":["` + model + `"]},"reason":"r"}`
	}
	for name, tc := range map[string]struct{ active, next, field string }{
		"the fallback is stopped next":       {stop("sim-large", "L3"), stop("sim-small", "L3"), "scope"},
		"the fallback is stopped next at L1": {stop("sim-large", "L3"), stop("sim-small", "L1"), "scope"},
		"the model was stopped at L1":        {stop("sim-large", "L1"), stop("sim-small", "L3"), "scope"},
		"the fallback was stopped first":     {stop("sim-small", "L3"), stop("sim-large", "L3"), "fallback"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t)
				in.post("/corrections", tc.active)
				var p api.Preview
				in.command(in.a.OperatorToken, "POST", "/corrections/preview", tc.next, &p)
				if !slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "fallback_refused" && w.Field == tc.field }) {
					t.Errorf("no warning fallback_refused about %s: %+v", tc.field, p.Warnings)
				}
			})
		})
	}
}

package stage

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// repeatSteps returns the JSON of n stages for all callers.
func repeatSteps(n int) string {
	return `{"steps": [` + strings.Join(slices.Repeat([]string{`{"share": 1}`}, n), ", ") + `]}`
}

// readKeys returns the JSON of a stage whose gate reads so many types of signals and evals.
func readKeys(signals, evals int) string {
	var terms []string
	for i := range signals {
		terms = append(terms, fmt.Sprintf("signals['a.s%d'] == 0", i))
	}
	for i := range evals {
		terms = append(terms, fmt.Sprintf("eval['e%d']", i))
	}
	return `{"steps": [{"share": 1, "pass": "` + strings.Join(terms, " && ") + `"}]}`
}

func TestValidate_NamesEachWrongField(t *testing.T) {
	const acme = `"who": {"orgs": ["acme"]}`
	const readsSignal = `{"steps": [{"share": 1, "pass": "signals['a.b'] == 0"}], "every": `
	for _, tc := range []struct{ name, stages, want string }{
		{"the most stages", repeatSteps(MaxSteps), ""},
		{"too many stages", repeatSteps(MaxSteps + 1), "steps"},
		{"the most keys", readKeys(8, 8), ""},
		{"too many keys", readKeys(9, 8), "steps"},
		{"only callers", `{"steps": [{` + acme + `}]}`, ""},
		{"only surfaces", `{"steps": [{"surfaces": ["desk"]}]}`, ""},
		{"only a cap", `{"steps": [{"cap": {"metric": "concurrent", "limit": 1}}]}`, ""},
		{"a share of zero", `{"steps": [{"share": 0}]}`, "steps[0].share"},
		{"a share above one", `{"steps": [{"share": 1.01}]}`, "steps[0].share"},
		{"no samples", `{"steps": [{"share": 1, "samples": 0}]}`, ""},
		{"negative samples", `{"steps": [{"share": 1, "samples": -1}]}`, "steps[0].samples"},
		{"the most samples", `{"steps": [{"share": 1, "samples": 1000000000000}]}`, ""},
		{"too many samples", `{"steps": [{"share": 1, "samples": 1000000000001}]}`, "steps[0].samples"},
		{"the shortest soak", `{"steps": [{"share": 1, "soak": "1s"}]}`, ""},
		{"the longest soak", `{"steps": [{"share": 1, "soak": "30d"}]}`, ""},
		{"too long a soak", `{"steps": [{"share": 1, "soak": "721h"}]}`, "steps[0].soak"},
		{"surfaces among the callers", `{"steps": [{"who": {"surfaces": ["desk"]}}]}`, ""},
		{"surfaces twice", `{"steps": [{"who": {"surfaces": ["desk"]}, "surfaces": ["api"]}]}`, "steps[0].surfaces"},
		{"an invalid pass gate", `{"steps": [{"share": 1, "pass": "fnds == 0"}]}`, "steps[0].pass"},
		{"an invalid breach gate", `{"steps": [{"share": 1, "breach": "finds"}]}`, "steps[0].breach"},
		{"two faults", `{"steps": [{"share": 2, "by": "ip"}]}`, "steps[0].share steps[0].by"},
		{"a fault that would cause another", `{"steps": [{"share": 1}, {"share": 0}]}`, "steps[1].share"},
		{"a silence for a signal that is read", readsSignal + `{"a.b": "1h"}}`, ""},
		{"too short a silence", readsSignal + `{"a.b": "1ms"}}`, "every.a.b"},
		{"the same callers again", `{"steps": [{"share": 0.5}, {"share": 0.5}]}`, ""},
		{"a smaller share that is drawn differently", `{"steps": [{"share": 0.5}, {"share": 0.1, "by": "org"}]}`, ""},
		{"a share after everybody", `{"steps": [{"share": 1}, {"share": 0.1, "by": "org"}]}`, "steps[1]"},
		{"the same share of fewer callers", `{"steps": [{"share": 0.5}, {"share": 0.5, ` + acme + `}]}`, "steps[1]"},
		{"a larger share of fewer callers", `{"steps": [{"share": 0.5}, {"share": 0.6, ` + acme + `}]}`, ""},
		{"a smaller share of the same organization", `{"steps": [{` + acme + `}, {"share": 0.5, ` + acme + `}]}`, "steps[1]"},
		{"a share of all after one organization", `{"steps": [{` + acme + `}, {"share": 0.1}]}`, ""},
	} {
		var fields []string
		for _, fault := range parse(t, tc.stages).Validate(nil) {
			fields = append(fields, fault.Field)
		}
		if got := strings.Join(fields, " "); got != tc.want {
			t.Errorf("%s: the wrong fields are %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestValidate_AsksAboutEachSignalType(t *testing.T) {
	stages := parse(t, `{"steps": [{"share": 1, "pass": "signals['a.known'] == 0", "breach": "signals['a.unknown'] > 0"}]}`)
	faults := stages.Validate(func(name string) string {
		return map[string]string{"a.unknown": "no such type"}[name]
	})
	if len(faults) != 1 || faults[0].Field != "steps[0].breach" || faults[0].Detail != "no such type" {
		t.Errorf("got %v, want one fault of the breach gate", faults)
	}
}

func TestShort_NamesStagesThatCannotGetTheirSamples(t *testing.T) {
	capped := func(samples int, members string) string {
		return fmt.Sprintf(`{"share": 1, "soak": "10m", "samples": %d, "cap": {"limit": 10, "window": "1m", %s}}`, samples, members)
	}
	const half = `{"share": 0.5, "soak": "100s", "samples": 50}`
	for _, tc := range []struct {
		name, steps string
		perSecond   float64
		want        []int
	}{
		{"a cap that allows just enough", capped(110, `"metric": "requests"`), 0, nil},
		{"a cap that allows too few", capped(111, `"metric": "requests"`), 0, []int{0}},
		{"a global cap", capped(111, `"metric": "requests", "per": "global"`), 0, []int{0}},
		{"a cap for each key", capped(111, `"metric": "requests", "per": "key"`), 0, nil},
		{"a cap on tokens", capped(111, `"metric": "input_tokens"`), 0, nil},
		{"just enough traffic", half, 1, nil},
		{"too little traffic", half, 0.9, []int{0}},
		{"unknown traffic", half, 0, nil},
		{"the same callers again", half + `, {"share": 0.5}`, 1, nil},
		{"only added callers count", half + `, {"share": 0.75}`, 1, []int{1}},
		{"after a stage for one organization", `{"share": 0.5, "who": {"orgs": ["acme"]}, "soak": "100s", "samples": 50}, {"share": 0.75}`, 1, nil},
		{"after a stage for one surface", `{"share": 0.5, "surfaces": ["desk"], "soak": "100s", "samples": 50}, {"share": 0.75}`, 1, nil},
	} {
		stages := parse(t, `{"steps": [`+tc.steps+`]}`).Filled()
		if got := slices.Sorted(maps.Keys(stages.Short(tc.perSecond))); !slices.Equal(got, tc.want) {
			t.Errorf("%s: the stages %v are short, want %v", tc.name, got, tc.want)
		}
	}
}

func TestWhom_DescribesTheCallers(t *testing.T) {
	const limit = `"cap": {"metric": "concurrent", "limit": 2`
	for step, want := range map[string]string{
		`{"who": {"all": true}}`:               "all callers",
		`{"who": {"all": true}, "share": 0.5}`: "50% of the restricted callers",
		`{` + limit + `}}`:                     "all callers, at most 2 concurrent requests",
		`{` + limit + `, "per": "global"}}`:    "all callers, at most 2 concurrent requests",
		`{` + limit + `, "per": "key"}}`:       "all callers, at most 2 concurrent requests per key",
		`{"surfaces": ["desk", "api"]}`:        "all callers on desk, api",
	} {
		if got := parse(t, `{"steps": [`+step+`]}`).Filled().Steps[0].Whom(); got != want {
			t.Errorf("%s: got %q, want %q", step, got, want)
		}
	}
}

func TestOpenFor_LeavesOutOnlyIncludedStages(t *testing.T) {
	for _, tc := range []struct{ name, steps, want string }{
		{"the same share", `{"share": 0.5}, {"share": 0.5}`, "50% of the restricted callers"},
		{"another draw", `{"share": 0.1}, {"share": 0.5, "by": "org"}`, "10% of the restricted callers, and 50% of the restricted callers"},
		{"everybody by another draw", `{"share": 0.1}, {"share": 1, "by": "org"}`, "all callers"},
		{"more of one organization", `{"who": {"orgs": ["acme"]}, "share": 0.1}, {"who": {"orgs": ["acme"]}}`, "org acme"},
	} {
		if got := OpenFor(parse(t, `{"steps": [`+tc.steps+`]}`).Filled().Steps); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestFilled_SurvivesAGateThatDoesNotCompile(t *testing.T) {
	filled := parse(t, `{"steps": [{"share": 1, "pass": "future == 0", "breach": "finds > 0"}]}`).Filled()
	step := &filled.Steps[0]
	if step.Needs() != 0 || !slices.Equal(step.Reads(), []string{Finds}) {
		t.Errorf("the stage needs %d requests and reads %q", step.Needs(), step.Reads())
	}
}

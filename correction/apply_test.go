package correction

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// summarizeVerdict lists the fields of a verdict that have rules, such as "refused c-1; guards c-1".
func summarizeVerdict(v *Verdict) string {
	var returned []*Rule
	for _, r := range v.Returned {
		returned = append(returned, r.Rule)
	}
	var parts []string
	for _, field := range []struct {
		name  string
		rules []*Rule
	}{
		{"refused", v.Refused}, {"limits", v.Limits}, {"clamps", v.Clamps}, {"strips", v.Strips}, {"guards", v.Guards},
		{"filters", v.Filters}, {"pins", v.Pins}, {"instructions", v.Instructions}, {"shadow", v.Shadow}, {"returned", returned},
	} {
		if len(field.rules) > 0 {
			parts = append(parts, field.name+" "+strings.Join(ids(field.rules), " "))
		}
	}
	return strings.Join(parts, "; ")
}

func TestDecide_WhatOneCorrectionDoes(t *testing.T) {
	t.Parallel()
	const (
		keepingA = exceptFor + `{"tools":["a"]}`
		capped   = onAll + `,"cap":{"metric":"concurrent","limit":1}`
		single   = Tools | SingleTools
	)
	disabling := func(names string) string { return withParams(Capability, `"disable":[`+names+`]`) }
	shadowClamp := func(clamp string) string { return withParams(Capability, `"clamp":{`+clamp+`}`) + inShadow }
	filter := func(direction string) string {
		return withFilter(`"detector":"topics","action":"block","direction":"` + direction + `"`)
	}
	instruction := withParams(Capability, `"instruct":{"add":"Be brief."}`)
	a, b := []string{"a", "function"}, []string{"a", "b"}
	many := listNumbered("t%d", 20)
	tuned := Request{Model: "big", Derivative: "big-med", Features: FineTuneServe}
	for _, tc := range []struct {
		name, fields string
		request      Request
		want         string
	}{
		{"only kept tools", toolsOffOn + onAll + keepingA, Request{Features: Tools, Tools: a, Generates: true}, "guards c-1"},
		{"another tool is removed", toolsOffOn + onAll + keepingA, Request{Features: Tools, Tools: b, Optional: single}, "strips c-1"},
		{"another tool cannot be removed", toolsOffOn + onAll + keepingA, Request{Features: Tools, Tools: b}, "refused c-1"},
		{"tools without names", toolsOffOn + onAll + keepingA, Request{Features: Tools}, "refused c-1"},
		{"tools that cannot be seen", toolsOffOn + onAll + keepingA, Request{Features: toolFeatures, Tools: a}, "refused c-1"},
		{"a named tool beside a kept one", disabling(`"tool:b"`) + keepingA, Request{Tools: b}, "refused c-1"},
		{"a tool that is not named", disabling(`"tool:c"`) + keepingA, Request{Tools: b}, ""},
		{"a feature beside kept tools", disabling(`"tools","streaming"`) + keepingA, Request{Features: Streaming}, "refused c-1"},
		{"an optional feature beside kept tools", disabling(`"tools","streaming"`) + keepingA, Request{Features: Streaming, Optional: Streaming}, "strips c-1"},
		{"a required feature beside an optional tool", disabling(`"tools","streaming"`) + keepingA, Request{Features: Streaming | Tools, Tools: b, Optional: single}, "refused c-1"},
		{"a tool exempts from a feature", disabling(`"streaming"`) + keepingA, Request{Features: Streaming, Tools: a[:1], Generates: true}, ""},
		{"a feature needs no guard", disabling(`"streaming"`), Request{Features: Streaming, Generates: true}, "refused c-1"},
		{"an org is exempt", toolsOffOn + onAll + exceptFor + onAcme, Request{Features: Tools, Org: "acme"}, ""},
		{"many optional tools", disabling(`"tool:` + strings.Join(many, `","tool:`) + `"`), Request{Tools: many, OptionalTools: many}, "strips c-1"},

		{"a filter checks responses", filter("output"), Request{Generates: true}, "filters c-1"},
		{"a filter checks uploads", filter("input"), Request{Brings: true}, "filters c-1"},
		{"an upload has no response", filter("output"), Request{Brings: true}, ""},
		{"a request without text", filter("both"), Request{}, ""},
		{"an inferred use is not declared", inferOn + onAll, Request{Generates: true}, "filters c-1"},

		{"an instruction", instruction, Request{Generates: true}, "instructions c-1"},
		{"an instruction without output", instruction, Request{}, ""},
		{"an instruction without a prompt", instruction, Request{Generates: true, Prompt: PromptNone}, ""},
		{"an instruction for a running request", instruction, Request{Generates: true, Live: true}, ""},
		{"an instruction that cannot be added", instruction, Request{Prompt: PromptUnseen}, "refused c-1"},
		{"an instruction that lets it pass", withParams(Capability, `"instruct":{"add":"a","unseen":"pass"}`), Request{Prompt: PromptUnseen}, ""},

		{"a fine-tune keeps its version", pinOn + onBig, tuned, ""},
		{"a pin that names a fine-tune", pinOn + `{"models":["big-med"]}`, tuned, "pins c-1"},
		{"a shadow pin of another version", pinOn + onBig + inShadow, Request{Model: "big"}, "shadow c-1"},
		{"a shadow pin of the same version", pinOn + onBig + inShadow, Request{Model: "big", Version: "big-1"}, ""},

		{"a clamp on reasoning", withParams(Capability, `"clamp":{"reasoning_tokens":5}`), Request{}, "clamps c-1"},
		{"effort without a clamp on reasoning", withParams(Capability, `"clamp":{"messages":5}`), Request{Effort: true}, ""},
		{"at a shadow clamp", shadowClamp(`"output_tokens":5,"choices":2,"reasoning_tokens":5,"temperature":0`), Request{OutputTokens: 5, Choices: 2, Reasoning: 5}, ""},
		{"beside a shadow clamp", shadowClamp(`"output_tokens":5`), Request{OutputTokens: 5, Choices: 2, Reasoning: 5}, ""},
		{"more output", shadowClamp(`"output_tokens":5`), Request{OutputTokens: 6}, "shadow c-1"},
		{"more reasoning", shadowClamp(`"reasoning_tokens":5`), Request{Reasoning: 6}, "shadow c-1"},
		{"a higher temperature", shadowClamp(`"temperature":0`), Request{Temperature: 0.1}, "shadow c-1"},

		{"a cap counts a continued session", stopOn + onAll + withStages(capped), Request{Continues: true}, "limits c-1; returned c-1"},
		{"a cap of L1 counts a new session", stopNewOn + onAll + withStages(capped), Request{}, "limits c-1; returned c-1"},
		{"a cap of L1 leaves a continued session", stopNewOn + onAll + withStages(capped), Request{Continues: true}, "returned c-1"},
		{"a shadow stage has no cap", stopOn + onAll + inShadow + withStages(capped), Request{}, "returned c-1"},
		{"a stage with an expression", stopOn + onAll + withStages(`{"when":"stream"}`), Request{}, "refused c-1"},
	} {
		checkEqual(t, tc.name, summarizeVerdict(decide(compileFields(t, tc.fields), &tc.request)), tc.want)
	}
}

func TestDecide_SortsSeveralRules(t *testing.T) {
	t.Parallel()
	// The index finds the rules for all callers first.
	const instruct = `"kind":"capability","params":{"instruct":{"add":"a"}},"scope":`
	stage := func(name string) string {
		return `,"returned":[{"stage":"` + name + `","scope":{"all":true},"cap":{"metric":"concurrent","limit":1}}]`
	}
	for want, all := range map[string][]string{
		"instructions c-1 c-2":             {instruct + onAcme, instruct + onAll},
		"limits c-2 c-1; returned c-1 c-2": {stopOn + onAcme + stage("b"), stopOn + onAll + stage("a")},
		"limits c-3 c-1; returned c-1 c-2": {stopOn + onAcme + stage("a"), stopOn + onAll + stage("a"), spendOn + onAll},
		"limits c-2 c-3 c-1; returned c-1": {stopOn + onAcme + stage("a"), spendOn + onAcme, spendOn + onAll + `,"counter":"c-2"`},
	} {
		checkEqual(t, want, summarizeVerdict(decide(compileFields(t, all...), &Request{Org: "acme", Generates: true})), want)
	}
}

func TestVerdict_ACapHasTheFallbackOfItsCorrection(t *testing.T) {
	t.Parallel()
	stage := withStages(onAll + `,"cap":{"metric":"concurrent","limit":1}`)
	for kind, want := range map[string]string{stopOn: "small", blockOn: ""} {
		exceeded := Verdict{Refused: decide(compileFields(t, kind+onAll+stage), &Request{}).Limits}
		checkEqual(t, kind, exceeded.Fallback("small"), want)
	}
}

func TestVerdict_NoneNew(t *testing.T) {
	t.Parallel()
	continuing := &Request{Continues: true}
	checkEqual(t, "shadow mode", decide(compileFields(t, stopNewOn+onAll+inShadow), continuing).NoneNew, false)
	checkEqual(t, "beside shadow mode", decide(compileFields(t, stopNewOn+onAll, stopNewOn+onAll+inShadow), continuing).NoneNew, true)
}

func TestVerdict_TheFirstDrainEndsARequest(t *testing.T) {
	t.Parallel()
	drain := func(length string) string {
		return withParams(Stop, `"level":"L2","drain":"`+length+`"`) + `,"applied_at":"2026-11-23T12:00:00Z"`
	}
	v := decide(compileFields(t, drain("2m"), drain("1m"), drain("3m")), &Request{Live: true})
	checkEqual(t, "the end", v.Drain, at.Add(time.Minute).UnixNano())
}

func TestVerdict_TheSmallestClampsApply(t *testing.T) {
	t.Parallel()
	clamp := func(values string) string { return withParams(Capability, `"clamp":{`+values+`}`) }
	v := decide(compileFields(t, clamp(`"temperature":0,"output_tokens":5`), clamp(`"temperature":0.5`), clamp(`"choices":1`)), &Request{})
	checkEqual(t, "together", []float64{v.Temperature, float64(v.OutputTokens)}, []float64{0, 5})
	checkEqual(t, "one alone", v.Clamps[1].Alone(), Verdict{Temperature: 0.5})
	checkEqual(t, "no clamp", decide(compileFields(t, stopOn+onAll), &Request{}).Refused[0].Alone(), Verdict{Temperature: -1})
}

func TestCorrection_Exceeded(t *testing.T) {
	t.Parallel()
	c := parseFields(t, withParams(Capability, `"clamp":{"context_tokens":5,"messages":5,"reasoning_tokens":5,"output_tokens":5,"choices":5,"temperature":0.5}`))
	for _, tc := range []struct {
		name          string
		request       Request
		refused, asIs string
	}{
		{"at every clamp", Request{Generates: true, InputTokens: 5, Messages: 5, Reasoning: 5, OutputTokens: 5, Choices: 5, Temperature: 0.5}, "", ""},
		{"beyond every clamp", Request{Generates: true, InputTokens: 6, Messages: 6, Reasoning: 6, OutputTokens: 6, Choices: 6, Temperature: 0.6},
			"context_tokens messages", "choices context_tokens messages output_tokens reasoning_tokens temperature"},
		{"the provider's defaults", Request{Generates: true, Temperature: -1}, "", "output_tokens temperature"},
		{"a temperature of 0", Request{Generates: true, OutputTokens: 1}, "", ""},
		{"no output", Request{Temperature: -1}, "", ""},
		{"effort in words", Request{Effort: true}, "reasoning_tokens", "reasoning_tokens"},
	} {
		checkEqual(t, tc.name, strings.Join(c.Exceeded(&tc.request, false), " "), tc.refused)
		checkEqual(t, tc.name+", as it is", strings.Join(c.Exceeded(&tc.request, true), " "), tc.asIs)
	}
	c.Params.Clamp = map[string]float64{"temperature": 1}
	checkEqual(t, "the default temperature is 1", len(c.Exceeded(&Request{Generates: true, Temperature: -1}, true)), 0)
}

func TestRule_KeepsTool(t *testing.T) {
	t.Parallel()
	kept := []string{"lookup", "web_search", "bash_20250124"}
	policy := compileFields(t, withParams(Capability, `"disable":["tools","streaming"]`)+exceptFor+`{"tools":`+quoteList(kept)+`}`)
	v := decide(policy, &Request{Features: Tools | Streaming, Optional: Streaming | SingleTools})
	checkEqual(t, "only whole features are removed", v.Strip, Streaming)
	rule := v.Strips[0]
	checkEqual(t, "kept tools", rule.KeptTools(), kept)
	checkEqual(t, "a stop keeps none", len(decide(compileFields(t, stopOn+onAll), &Request{}).Refused[0].KeptTools()), 0)
	for tool, want := range map[[2]string]bool{
		{"function", "lookup"}:      true,
		{"custom", "lookup"}:        true,
		{"function", "other"}:       false,
		{"function", "function"}:    false,
		{"mcp", "lookup"}:           false,
		{"web_search_20250305", ""}: true,
		{"bash_20250124", "bash"}:   true,
		{"bash_20250124", "other"}:  false,
	} {
		checkEqual(t, strings.Join(tool[:], " "), rule.KeepsTool(tool[0], tool[1]), want)
	}
}

func TestPins_WithoutANumberAreTheLatest(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"5", "c-x"} {
		numberedPin := parseFields(t, pinOn+onBig+`,"id":"c-9"`)
		other := parseFields(t, pinOn+onBig+`,"id":"`+id+`"`)
		v := decide(compile(t, *numberedPin, *other), &Request{Model: "big"})
		checkEqual(t, id, slices.Index(ids(v.Pins), id), 0)
	}
}

func TestNextChange_LeavesOutDeadlinesThatNeverPass(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{
		strings.Replace(acknowledgeOn, "2030", "3030", 1) + onAll,
		strings.Replace(acknowledgeOn, "2030", "1030", 1) + onAll,
		withParams(Stop, `"level":"L2"`) + `,"applied_at":"3030-01-01T00:00:00Z"`,
		stopOn + onAll + `,"starts_at":"2030-01-01T00:00:00Z","expires_at":"2030-01-01T00:00:00Z"`,
	} {
		checkEqual(t, fields, len(compileFields(t, fields).changes), 0)
	}
}

func TestFilter_SimilarPromptsGetNoDefaultsOfClassifiers(t *testing.T) {
	t.Parallel()
	f := &Filter{Detector: DetectorFingerprint, Like: "r-1"}
	checkEqual(t, "the filter", f.effective(), f)
}

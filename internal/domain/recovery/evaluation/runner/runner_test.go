package runner_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/domain/recovery/evaluation/runner"
	"andon/internal/wire/sample"
	"andon/plan"
)

// reply writes the answer to the nth call of a version, from 0.
type reply func(w http.ResponseWriter, n int)

func says(text string) reply {
	return func(w http.ResponseWriter, _ int) {
		fmt.Fprintf(w, `{"choices":[{"index":0,"message":{"role":"assistant","content":%q}}],"usage":{"prompt_tokens":0,"completion_tokens":100}}`, text)
	}
}

// saysAs responds with a model's name and a finish reason.
func saysAs(model, finish, text string) reply {
	return func(w http.ResponseWriter, _ int) {
		fmt.Fprintf(w, `{"model":%q,"choices":[{"index":0,"finish_reason":%q,"message":{"content":%q}}],"usage":{"completion_tokens":100}}`, model, finish, text)
	}
}

// failsEvery fails the last of each n calls.
func failsEvery(every int) reply {
	return func(w http.ResponseWriter, n int) {
		says(map[bool]string{true: "bad", false: "good"}[n%every == every-1])(w, n)
	}
}

func status(code int, header ...string) reply {
	return func(w http.ResponseWriter, _ int) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Add(header[i], header[i+1])
		}
		w.WriteHeader(code)
		says("good")(w, 0)
	}
}

// buildFor returns a function that builds the requests for plain prompts on a wire.
func buildFor(wire string) func(string, int64) (sample.Request, bool) {
	return func(prompt string, maxTokens int64) (sample.Request, bool) {
		return sample.Make(wire, sample.Spec{Model: "m", Text: prompt, MaxTokens: maxTokens})
	}
}

func TestRunner_WhatCountsAsPassed(t *testing.T) {
	f, err := casefile.Read("", []byte("name: a\nmodel: m\nmax_tokens: 100\nrequests: [{prompt: hello}]\njudge: {cel: answer == 'bad'}"))
	if err != nil {
		t.Fatal(err)
	}
	calls, _ := f.Calls(buildFor("openai"))
	keeps := func(j *runner.Job) { j.Keep = map[string]bool{"c-2": true} }
	asksAnthropic := func(j *runner.Job) { j.Calls, _ = f.Calls(buildFor("anthropic")) }
	for name, c := range map[string]struct {
		old, fix    reply
		change      func(*runner.Job)
		state, says string
		calls       int
	}{
		"a fix":                    {failsEvery(4), says("good"), nil, evaluation.Passed, "the old version (v0) failed 5 of 20 runs, and the fix (v1) failed 0 of 59 runs, so it fails less than 5% of the time (95% confidence)", 79},
		"cut off":                  {failsEvery(4), saysAs("v1", "length", "Sure"), nil, evaluation.Unknown, "4 cut-off responses did not count", 24},
		"cut off and bad":          {failsEvery(4), saysAs("v1", "length", "bad"), nil, evaluation.Failed, "failed 4 of 4", 24},
		"the old is cut off":       {saysAs("v0", "length", "bad"), says("good"), nil, evaluation.Passed, "failed 20 of 20", 79},
		"another version":          {failsEvery(4), saysAs("v0", "stop", "good"), nil, evaluation.Unknown, "4 responses named another version", 24},
		"another and bad":          {failsEvery(4), saysAs("v0", "stop", "bad"), nil, evaluation.Failed, "responded with version v0", 24},
		"an unknown name":          {failsEvery(4), saysAs("weights.gguf", "stop", "good"), nil, evaluation.Passed, "0 of 59", 79},
		"its last run fails":       {failsEvery(4), failsEvery(59), nil, evaluation.Failed, "the fix (v1) failed 1 of 59", 79},
		"a rare old failure":       {failsEvery(20), says("good"), nil, evaluation.Passed, "0 of 60 runs, so it fails less than 4.9%", 80},
		"a small limit":            {failsEvery(4), says("good"), func(j *runner.Job) { j.MostCalls = 50 }, evaluation.Passed, "0 of 30 runs, so it may still fail up to 9.6%", 50},
		"a small cost limit":       {failsEvery(4), says("good"), func(j *runner.Job) { j.Priced, j.MostDollars = true, 40.5 }, evaluation.Passed, "0 of 20 runs, so it may still fail", 40},
		"a required rate":          {nil, nil, func(j *runner.Job) { j.MostCalls, j.Standard.IsRequired = 78, true }, evaluation.Unknown, "needs 79 more requests", 0},
		"no failure of the old":    {says("good"), says("good"), nil, evaluation.Unknown, "does not reproduce", 20},
		"the old is gone":          {nil, nil, func(j *runner.Job) { j.OldServed = false }, evaluation.Unknown, "v0 is not served", 0},
		"gone, with a count":       {nil, says("good"), func(j *runner.Job) { j.OldServed, j.Old.Runs, j.Old.Failed = false, 20, 20 }, evaluation.Unknown, "v0 is not served", 59},
		"the same version":         {failsEvery(20), nil, func(j *runner.Job) { j.Fix.Version = "v0" }, evaluation.Failed, "there is no fix", 20},
		"errors":                   {failsEvery(4), status(500), nil, evaluation.Unknown, "status 500", 24},
		"a beta feature":           {status(400), nil, asksAnthropic, evaluation.Unknown, "no anthropic-beta header", 4},
		"empty answers":            {failsEvery(4), says(""), nil, evaluation.Unknown, "no text", 24},
		"a later stop":             {failsEvery(4), status(503, "Andon-Corrections", "c-9"), nil, evaluation.Unknown, "c-9 refuses", 24},
		"a fallback answers":       {failsEvery(4), status(200, "Andon-Fallback-From", "m"), nil, evaluation.Unknown, "different model version", 24},
		"a pin":                    {failsEvery(4), status(200, "Andon-Model-Version", "v7"), nil, evaluation.Unknown, "different model version", 24},
		"the fix's filter blocks":  {failsEvery(4), status(403, "Andon-Corrections", "c-2", call.HeaderFound, "c-2"+call.Matched), keeps, evaluation.Passed, "0 of 59", 79},
		"the fix's filter is down": {failsEvery(4), status(403, "Andon-Corrections", "c-2"), keeps, evaluation.Unknown, "could not check", 24},
		"too few calls":            {failsEvery(4), nil, func(j *runner.Job) { j.MostCalls = 31 }, evaluation.Unknown, "needs 12 more requests, but its limit leaves only 11", 20},
		"too little money":         {failsEvery(4), nil, func(j *runner.Job) { j.Priced, j.MostDollars = true, 6.5 }, evaluation.Unknown, "may cost $1.0000", 6},
		"the fallback fails":       {failsEvery(4), says("good"), func(j *runner.Job) { j.Fallback = api.EvaluationCount{Model: "small", Version: "v0"} }, evaluation.Passed, "the fallback (small) failed 1 of 4", 83},
	} {
		var mu sync.Mutex
		sent := map[string]int{}
		j := &runner.Job{File: f, Calls: calls, Old: api.EvaluationCount{Model: "m", Version: "v0"}, Fix: api.EvaluationCount{Model: "m", Version: "v1"}, OldServed: true,
			Except: []string{"c-1", "c-2"}, MostCalls: 200, Standard: evaluation.Standard{Rate: plan.DefaultFailureRate}, Progress: func(api.EvaluationCounts) {}}
		j.Names.Known = []string{"v0", "v1"}
		j.Send = func(_ context.Context, x call.Call) (*http.Response, error) {
			mu.Lock()
			defer mu.Unlock()
			w, v := httptest.NewRecorder(), x.Evaluation.Version
			if slices.Contains(x.Evaluation.Except, "c-2") == (v == "v1" && j.Keep != nil) {
				t.Errorf("%s: %s is excepted from %v", name, v, x.Evaluation.Except)
			}
			if x.Path == call.PricePath {
				w.WriteString(`{"known":true,"output":10000}`) // a dollar for each call
			} else {
				map[string]reply{"v0": c.old, "v1": c.fix}[v](w, sent[v])
				sent[v]++
			}
			return w.Result(), nil
		}
		if c.change != nil {
			c.change(j)
		}
		got := j.Run(t.Context())
		if got.State != c.state || !strings.Contains(got.Summary(), c.says) || got.Calls != c.calls || sent["v0"]+sent["v1"] != c.calls || got.Dollars != float64(c.calls) {
			t.Errorf("%s: %s after %d calls and $%g: %s", name, got.State, got.Calls, got.Dollars, got.Summary())
		}
	}
}

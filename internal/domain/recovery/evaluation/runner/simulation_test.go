package runner_test

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/domain/recovery/evaluation/runner"
	"andon/ledger"
	"andon/plan"
)

// simulateGate runs an eval against versions that fail at random, records the result, and returns the gate's value.
func simulateGate(t *testing.T, f *casefile.File, seed uint64, planned plan.FailureRate, fixFails float64) string {
	t.Helper()
	apply := func(change func(), err error) {
		if err != nil {
			t.Fatal(err)
		}
		change()
	}
	var book evaluation.Book
	var e ledger.Entry
	setup := api.EvaluationSetup{Version: "v1", OldServed: true}
	apply(book.Add(e, evaluation.Added{ID: "ev-1", Runs: f.Runs, Requests: 1}))
	c := book.Get("ev-1")
	standard := c.Standard(0, planned)
	apply(book.Request(e, evaluation.Requested{Ref: c.Ref(), Allowance: &api.EvaluationAllowance{Calls: c.DefaultCalls(standard)}}))
	apply(book.Start(e, evaluation.Started{Ref: c.Ref(), Gateway: "gw-1", Setup: setup}))

	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	failureRates := map[string]float64{"v0": 0.9, "v1": fixFails}
	calls, _ := f.Calls(buildFor("openai"))
	job := &runner.Job{File: f, Calls: calls, Standard: standard, OldServed: true, MostCalls: c.Allowance().Calls,
		Old: api.EvaluationCount{Version: "v0"}, Fix: api.EvaluationCount{Version: "v1"}, Progress: func(api.EvaluationCounts) {}}
	job.Send = func(_ context.Context, x call.Call) (*http.Response, error) {
		mu.Lock()
		defer mu.Unlock()
		w := httptest.NewRecorder()
		switch {
		case x.Path == call.PricePath:
			w.WriteString("{}")
		case random.Float64() < failureRates[x.Evaluation.Version]:
			says("bad")(w, 0)
		default:
			says("good")(w, 0)
		}
		return w.Result(), nil
	}
	result := job.Run(t.Context())
	result.Ref = c.Ref()
	apply(book.Finish(e, result))
	holds, _ := c.Gate(setup, nil, planned)
	return holds
}

func TestGate_SimulatedFixes(t *testing.T) {
	f, err := casefile.Read("", []byte("name: a\nmodel: m\nruns: 4\nrequests: [{prompt: hello}]\njudge: {cel: answer == 'bad'}"))
	if err != nil {
		t.Fatal(err)
	}
	const simulations = 1000
	// At the acceptable rate, just under 50 passes are expected, with a standard deviation of 7.
	for name, c := range map[string]struct {
		planned     plan.FailureRate
		fixFails    float64
		least, most int
	}{
		"perfect":                   {0, 0, simulations, simulations},
		"at the default rate":       {0, 0.05, 30, 65},
		"at the plan's rate":        {0.01, 0.01, 30, 65},
		"failing once in four runs": {0, 0.25, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if c.planned > 0 && testing.Short() {
				t.Skip("this rate needs five times as many runs")
			}
			passes := 0
			for seed := range uint64(simulations) {
				if simulateGate(t, f, seed, c.planned, c.fixFails) == evaluation.Yes {
					passes++
				}
			}
			t.Logf("%d of %d simulations passed", passes, simulations)
			if passes < c.least || passes > c.most {
				t.Errorf("want %d to %d passes", c.least, c.most)
			}
		})
	}
}

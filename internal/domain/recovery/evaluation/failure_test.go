package evaluation_test

import (
	"math"
	"testing"

	"andon/api"
	"andon/internal/domain/recovery/evaluation"
	"andon/plan"
)

// addCopy adds a case of i-1 with the same requests and judge as every other that it adds.
func (w *world) addCopy(fix string, keep ...string) *evaluation.Case {
	id := w.NextID()
	eval := api.EvaluationCase{ID: id, Incident: "i-1", FixVersion: fix, Keep: keep, Runs: 20, Requests: 1}
	w.must(w.Add(w.at, evaluation.Added{EvaluationCase: eval, Served: "v1", Test: "digest"}))
	return w.Get(id)
}

func (w *world) start(c *evaluation.Case, setup api.EvaluationSetup) {
	request := allow("")
	request.Ref = c.Ref()
	w.must(w.Request(w.at, request))
	w.must(w.Start(w.at, evaluation.Started{Ref: c.Ref(), Gateway: "gw-1", Setup: setup}))
}

// runFix records a run of the fix. Its rate is 0 if release 0.4 has stored it.
func (w *world) runFix(c *evaluation.Case, setup api.EvaluationSetup, failed, runs int, rate float64) {
	w.start(c, setup)
	state := evaluation.Passed
	if failed > 0 {
		state = evaluation.Failed
	}
	fix := api.EvaluationCount{Version: c.Candidate(setup.Version), Runs: runs, Failed: failed}
	w.must(w.Finish(w.at, evaluation.Finished{Ref: c.Ref(), State: state, Fix: fix, MaxFailureRate: rate}))
}

func TestFailure_StandsUntilTheFixChanges(t *testing.T) {
	w := newWorld(t)
	c := w.addCopy("v2")
	w.runFix(c, v1, 1, 8, 0.05)
	for _, setup := range []api.EvaluationSetup{v2, {Version: "v2", Filters: "c-7"}, {Version: "v2", Fallback: "small"}} {
		w.gate(c, setup, evaluation.No, "failed 1 of 8 runs; that failure stands")
		w.runFix(c, setup, 0, 59, 0.05)
		w.gate(c, setup, evaluation.No, "failed 1 of 8")
	}
	w.gate(w.addCopy(""), v2, evaluation.No, "in eval ev-1, which has the same requests and judge")
	w.gate(w.add(""), v2, evaluation.Unknown, "has not run")

	v3 := api.EvaluationSetup{Version: "v3"}
	w.runFix(c, v3, 0, 59, 0.05)
	w.gate(c, v3, evaluation.Yes, "less than 5% of the time (95% confidence)")
	filtered := w.addCopy("", "c-7")
	w.gate(filtered, v2, evaluation.No, "failed 1 of 8") // The filter is not active.
	w.gate(filtered, api.EvaluationSetup{Version: "v2", Filters: "c-7"}, evaluation.Unknown, "has not run")
}

func TestFailure_SurvivesACrashDuringTheFallbacksRuns(t *testing.T) {
	w := newWorld(t)
	c := w.addCopy("")
	w.start(c, v1)
	w.must(w.FailFix(w.at, evaluation.FixFailed{Ref: c.Ref(), Fix: api.EvaluationCount{Runs: 4, Failed: 1}}))
	w.must(w.Finish(w.at, c.Interrupted("the control plane stopped")))
	w.gate(c, v1, evaluation.No, "failed 1 of 4")
	if !c.Decided || !c.FailedLast() {
		t.Error("the eval can be replaced without approvals")
	}
	if evaluation.QualifyUsage(c.Last().Summary) == "" {
		t.Error("the budget is shown as a count of requests:", c.Last().Summary)
	}
}

func TestGate_StoredPassCountsUnlessThePlanIsStricter(t *testing.T) {
	w := newWorld(t)
	c := w.add("v2")
	w.runFix(c, v1, 1, 3, 0)
	w.runFix(c, v2, 0, 3, 0)
	w.gate(c, v2, evaluation.Yes, "may still fail up to 64% of the time")
	if bound := c.Last().FailureBound; math.Abs(bound-0.6316) > 0.0001 {
		t.Errorf("the bound is %g", bound)
	}
	w.runFix(c, v2, 0, 59, 0.05)
	for planned, want := range map[plan.FailureRate]string{0: evaluation.Yes, 0.05: evaluation.Yes, 0.01: evaluation.Unknown} {
		if holds, why := c.Gate(v2, nil, planned); holds != want {
			t.Errorf("with the rate %s, the gate is %s: %s", planned, holds, why)
		}
	}
}

package state

import (
	"testing"

	"andon/api"
	"andon/internal/domain/recovery/evaluation"
	"andon/ledger"
)

func TestFindFault_FollowsNamesAndReplacements(t *testing.T) {
	var s State
	var e ledger.Entry
	fold := func(apply func(), err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		apply()
	}
	add := func(test, replaces string) {
		eval := api.EvaluationCase{ID: s.Evaluations.NextID(), Model: "big", Runs: 20, Requests: 1}
		fold(s.Evaluations.Add(e, evaluation.Added{EvaluationCase: eval, Test: test, Replaces: replaces}))
	}
	expect := func(when string, want map[string]bool) {
		t.Helper()
		for name, isFaulty := range want {
			if fault := s.FindFault("big", name, nil); (fault != nil) != isFaulty {
				t.Errorf("%s, the fault of %s is %+v", when, name, fault)
			}
		}
	}
	add("first", "")
	ref := evaluation.Ref{ID: "ev-1"}
	counts := api.EvaluationCounts{
		Old: api.EvaluationCount{Version: "v1", Runs: 20, Failed: 5, ServedAs: []string{"big-0101", "weights.gguf"}},
		Fix: api.EvaluationCount{Version: "v2", Runs: 59, ServedAs: []string{"weights.gguf"}},
	}
	fold(s.Evaluations.Request(e, evaluation.Requested{Ref: ref, Allowance: &api.EvaluationAllowance{}}))
	fold(s.Evaluations.Start(e, evaluation.Started{Ref: ref}))
	fold(s.Evaluations.Finish(e, evaluation.Finished{Ref: ref, State: evaluation.Passed, EvaluationCounts: counts}))
	expect("after a run", map[string]bool{"v1": true, "big-0101": true, "v2": false, "weights.gguf": false})

	fold(s.Evaluations.Stop(e, evaluation.Stopped{Ref: ref, Replaceable: true}))
	add("first", "ev-1")
	expect("with the same prompts and judge", map[string]bool{"v1": true})
	add("second", "ev-2")
	expect("with other prompts", map[string]bool{"v1": false})
}

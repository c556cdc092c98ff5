package respond

import (
	"testing"

	"andon/api"
	"andon/internal/lib/words"
	"andon/playbook"
)

func TestAwaitsLaterDecision(t *testing.T) {
	step := func(name, kind, state string, before ...string) api.RunStepState {
		return api.RunStepState{Name: name, Kind: kind, State: state, Before: before}
	}
	later := step("ask", playbook.KindDecision, playbook.Waiting, "look")
	due := step("ask", playbook.KindDecision, playbook.Ready)
	limit := step("limit", playbook.KindCorrection, playbook.Waiting, "ask")
	stop := step("stop", playbook.KindCorrection, playbook.Waiting, "limit")
	unasked := step("block", playbook.KindCorrection, playbook.Waiting, "look")
	for name, tc := range map[string]struct {
		steps []api.RunStepState
		want  bool
	}{
		"all corrections follow the decision": {[]api.RunStepState{later, limit, stop}, true},
		"the decision is due":                 {[]api.RunStepState{due, limit, stop}, false},
		"a correction needs no decision":      {[]api.RunStepState{later, limit, unasked}, false},
		"a temporary containment":             {nil, false},
	} {
		if got := awaitsLaterDecision(tc.steps); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestIsCompletedBy(t *testing.T) {
	choose := words.AdvanceRun.With("decide", "r-1", "ask", "CHOICE", "--confirm")
	for name, tc := range map[string]struct {
		task   api.RunPending
		action *words.Action
		want   bool
	}{
		"the same decision":       {api.RunPending{Do: "decide", Run: "r-1", Step: "ask"}, choose, true},
		"another step":            {api.RunPending{Do: "decide", Run: "r-1", Step: "ask again"}, choose, false},
		"another run":             {api.RunPending{Do: "decide", Run: "r-2", Step: "ask"}, choose, false},
		"an overdue decision":     {api.RunPending{Do: "decide", Run: "r-1", Step: "ask", Late: true}, choose, false},
		"a temporary containment": {api.RunPending{Do: "decide", Run: "r-1"}, words.AdvanceRun.With("decide", "r-1", "replace"), false},
	} {
		if got := isCompletedBy(tc.task, tc.action); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

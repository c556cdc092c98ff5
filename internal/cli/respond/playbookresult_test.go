package respond

import (
	"testing"

	"andon/api"
	"andon/playbook"
)

func TestAwaitsLaterDecision(t *testing.T) {
	step := func(name, kind, state string, before ...string) api.RunStepState {
		return api.RunStepState{StepState: playbook.StepState{Name: name, Kind: kind, State: state}, Before: before}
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

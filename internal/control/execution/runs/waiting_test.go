package runs_test

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/execution/runs"
	"andon/playbook"
)

func TestAStepThatIsTakenTooEarlyNamesTheStepsBeforeIt(t *testing.T) {
	r := &playbook.Run{ID: "r-1", State: playbook.Running,
		Playbook: &playbook.Playbook{Steps: []playbook.Step{{Name: "tell-legal"}, {Name: "stop"}}},
		Steps:    []playbook.StepState{{Name: "tell-legal", State: playbook.Ready}, {Name: "stop", State: playbook.Waiting}}}
	for _, kind := range []string{playbook.StepHeld, playbook.StepDone} {
		_, err := runs.Happens(r, kind, playbook.Event{Run: r.ID, Step: "stop"}, time.Now(), "op-1")
		if err == nil {
			t.Fatalf("%s is accepted", kind)
		}
		if p := api.AsProblem(err); p.Code != "run_state" || !strings.Contains(p.Detail, "tell-legal") {
			t.Errorf("%s: %+v", kind, p)
		}
	}
}

package incident

import (
	"testing"
	"time"

	"andon/internal/lib/words"
)

func TestVerifyAndRestore_LiftsTheStopOfAnAgentWithoutStages(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ ofAgents, staged, wantsStages bool }{{true, false, false}, {true, true, true}, {false, false, true}} {
		stop := Held{ID: "c-1", Since: time.Unix(1, 0), Stands: true, OfAgents: c.ofAgents, Staged: c.staged}
		f := &Facts{Corrections: []Held{stop}, HasEval: true}
		lift := newStep("correction.lift", "", words.Lift.On("c-1"))
		lift.Lifts = []string{"c-1"}
		if step := f.verifyAndRestore(&Incident{ID: "i-1"}, lift); step.Action.Is(words.Restore) != c.wantsStages {
			t.Errorf("%+v: the next step is %s", c, step.Action.Command())
		}
	}
}

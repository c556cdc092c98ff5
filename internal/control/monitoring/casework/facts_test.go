package casework

import (
	"strings"
	"testing"

	"andon/internal/control/state"
)

func TestANextStepDoesNotRepeatALongTitle(t *testing.T) {
	for says, want := range map[string]string{"lift c-1": "approval request a-1 is pending (lift c-1)", strings.Repeat("restore ", 40): "approval request a-1"} {
		if got := waitingFor(&state.PendingAct{ID: "a-1", Says: says}); !strings.HasPrefix(got, want) || len(got) > 100 {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestNameInCommands_FallsBackToTheID(t *testing.T) {
	s := state.New()
	for id, name := range map[string]string{"op-1": "lead-1", "op-2": "twin", "op-3": "Twin", "op-4": "a, b"} {
		op := new(state.Operator)
		op.ID = id
		op.Name = name
		s.Operators[id] = op
		s.OperatorList = append(s.OperatorList, id)
	}
	for id, want := range map[string]string{"op-1": "lead-1", "op-2": "op-2", "op-4": "op-4", "op-9": "op-9"} {
		if got := nameInCommands(s, id); got != want {
			t.Errorf("%s is named %q, want %q", id, got, want)
		}
	}
}

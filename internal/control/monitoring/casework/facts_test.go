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

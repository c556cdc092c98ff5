package evidence

import (
	"testing"

	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/playbook"
)

func TestHoldStep_IgnoresWording(t *testing.T) {
	for name, c := range map[string]struct {
		held, code string
		drafts     int
	}{
		"first failure":                {"", "", 1},
		"held for another cause":       {"no folder", "unavailable", 1},
		"recorded by an older release": {"the disk refused it", "evidence_missing", 0},
	} {
		var s state.State
		paged.Set(&s.Playbook.Runs, "r-1", &playbook.Run{
			State:    playbook.Running,
			Playbook: &playbook.Playbook{Steps: make([]playbook.Step, 1)},
			Steps:    []playbook.StepState{{Name: "keep", State: playbook.Ready, Held: c.held, Code: c.code}},
		})
		var due state.Evidence
		due.Run, due.Step = "r-1", "keep"
		if got := holdStep(&s, &due, "the snapshot could not be written"); len(got) != c.drafts {
			t.Errorf("%s: got %d drafts, want %d", name, len(got), c.drafts)
		}
	}
}

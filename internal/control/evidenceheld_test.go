package control

import (
	"log/slog"
	"testing"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/store"
	"andon/playbook"
)

func TestHoldStep_IgnoresWording(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		held, code string
		entries    int
	}{
		"first failure":                {"", "", 1},
		"held for another cause":       {"no folder", "unavailable", 1},
		"recorded by an older release": {"the disk refused it", "evidence_missing", 0},
	} {
		// Without a folder for evidence, every snapshot fails.
		log := &memory{}
		s := state.New()
		control, err := New(core.Config{Log: log, State: s, Store: store.Dir(t.TempDir()), Signer: mustSigner(t), Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		paged.Set(&s.Playbook.Runs, "r-1", &playbook.Run{
			ID:       "r-1",
			State:    playbook.Running,
			Playbook: &playbook.Playbook{Steps: make([]playbook.Step, 1)},
			Steps:    []playbook.StepState{{Name: "keep", State: playbook.Ready, Held: c.held, Code: c.code}},
		})
		var due state.Evidence
		due.Run, due.Step = "r-1", "keep"
		before := log.Size()
		if control.evidence.TakeNext(t.Context(), &due) {
			t.Fatalf("%s: the snapshot was taken", name)
		}
		if got := log.entries[before:]; len(got) != c.entries {
			t.Errorf("%s: got %d entries, want %d", name, len(got), c.entries)
		}
	}
}

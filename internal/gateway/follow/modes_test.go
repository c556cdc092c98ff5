package follow

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"andon/order"
)

// startInMode returns an agent that has noted its mode in a data folder.
func startInMode(dir, boot, mode string) *Agent {
	a := &Agent{cfg: Config{Data: dir, Boot: boot, Mode: mode}, log: slog.New(slog.DiscardHandler)}
	a.noteMode()
	return a
}

func expectModeChanges(t *testing.T, a *Agent, want ...string) {
	t.Helper()
	var got []string
	for _, c := range a.modes.Changes {
		got = append(got, c.Boot+" "+c.Mode)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
}

func TestModes_ChangesStayUntilTheyAreRecorded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectModeChanges(t, startInMode(dir, "a", ""))
	startInMode(dir, "b", order.ModeObserve)
	startInMode(dir, "c", order.ModeObserve)
	a := startInMode(dir, "d", order.ModeEnforce)
	expectModeChanges(t, a, "b observe", "d enforce")
	a.forgetModeChanges("b")
	expectModeChanges(t, startInMode(dir, "e", order.ModeEnforce), "d enforce")

	if err := os.WriteFile(filepath.Join(dir, modesFile), []byte(`{"mode":"observe","chan`), 0o600); err != nil {
		t.Fatal(err)
	}
	expectModeChanges(t, startInMode(dir, "f", order.ModeObserve), "f observe")
}

func TestModes_AFullHistoryJoinsPeriodsOfObserving(t *testing.T) {
	t.Parallel()
	modes := []string{order.ModeObserve, order.ModeEnforce}
	for first := range 2 {
		h := modeHistory{Mode: modes[1-first]}
		const starts = 3 * order.MaxModeChanges
		for i := first; i < starts; i++ {
			h.start(order.ModeChange{Boot: strconv.Itoa(i), Mode: modes[i%2]})
		}
		if n := len(h.Changes); n > order.MaxModeChanges || h.Changes[n-1].Boot != strconv.Itoa(starts-1) {
			t.Fatalf("the history is too long, or lacks the last change: %v", h.Changes)
		}
		if observed := h.Changes[first]; observed.Mode != order.ModeObserve || observed.Boot != strconv.Itoa(2*first) {
			t.Errorf("the first start in observe mode is gone: %v", h.Changes)
		}
	}
}

func TestModes_AFailingDiskIsLogged(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		r.blockFile(modesFile)
		r.restart()
		r.expectWarnings("cannot read the gateway's earlier modes", "cannot store the gateway's mode")
	})
}

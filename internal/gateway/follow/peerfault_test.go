package follow

import (
	"path/filepath"
	"testing"
	"time"
)

func TestPeerFault_EndsOnlyAfterAQuietTime(t *testing.T) {
	t.Parallel()
	var fault peerFault
	fault.restore(filepath.Join(t.TempDir(), "fault"), 10*time.Minute)
	for _, step := range []struct {
		at             time.Duration
		isFaulty, want bool
	}{
		{0, false, false},
		{time.Minute, true, true},
		{9 * time.Minute, false, true}, // Another instance is set up correctly.
		{10 * time.Minute, true, true},
		{19 * time.Minute, false, true},
		{21 * time.Minute, false, false},
	} {
		fault.note(step.isFaulty, int64(step.at))
		if fault.exists() != step.want {
			t.Fatalf("after %+v, the fault exists: %v", step, fault.exists())
		}
	}
}

package follow

import (
	"path/filepath"
	"testing"
	"testing/synctest"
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

func TestPeerFault_IsReportedAtOnceAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		note := func(observes bool) string {
			r.a.NoteEnvoyMode(observes)
			synctest.Wait()
			return r.takeRequests()
		}
		expectEqual(t, "without a fault", note(false), "")
		expectEqual(t, "a new fault", note(true), "heartbeat")
		expectEqual(t, "the same fault", note(true), "")
		r.restart()
		expectEqual(t, "after a restart", r.a.EnvoyObserves(), true)
		expectEqual(t, "its end", note(false), "heartbeat")
		r.restart()
		expectEqual(t, "after its end", r.a.EnvoyObserves(), false)

		r.blockFile("envoy-observes")
		note(true)
		r.expectWarnings("cannot store how Envoy")
		r.removeFile("envoy-observes")
		r.do(r.a.storePeerFaults)
		r.restart()
		expectEqual(t, "after a second attempt to store it", r.a.EnvoyObserves(), true)
	})
}

func TestPeerFault_ChecksWithoutAModelCountForADay(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		expectEqual(t, "before any check", r.a.ChecksLackModel(), false)
		r.a.NoteCheckWithoutModel()
		synctest.Wait()
		expectEqual(t, "the first check", r.takeRequests(), "heartbeat")
		r.restart()
		time.Sleep(23 * time.Hour)
		expectEqual(t, "after a restart and 23 hours", r.a.ChecksLackModel(), true)
		time.Sleep(2 * time.Hour)
		expectEqual(t, "after 25 hours", r.a.ChecksLackModel(), false)
	})
}

package alerts

import (
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
)

// A button works while its stored digest is that of the case's action. The program of release 0.5 stored these
// digests for the messages that it posted.
func TestSlackButtons_KeepTheDigestsOfRelease05(t *testing.T) {
	t.Parallel()
	for want, action := range map[string]*api.Action{
		"d04290ddcb38167d5e7f4b95b2acd888f04cd368259a7d15d95e3e7fbf555c11": words.Failover.New().Bare("model", "sim-large").Flag("to", "sim-small"),
		"bb9755969b5bfef5ffc86c6eb4b35da8a4213d2bf8458989d842d7d2a505915e": (&api.Agent{ID: "run-1", Org: "acme"}).StopAction(),
	} {
		applied, got := findClickable(&triage.Summary{Step: &api.Step{Action: action}})
		if got != want {
			t.Errorf("%s has the digest %q, want %q: %+v", action.Command(), got, want, applied)
		}
	}
}

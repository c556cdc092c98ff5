package status

import (
	"testing"

	"andon/api"
)

func TestDescribeVerdict_SaysThatNoRequestHasMatched(t *testing.T) {
	t.Parallel()
	c := api.Correction{CurrentStatus: api.CorrectionStatus{Phase: api.PhaseEnforced}, Assessment: &api.Assessment{Verdict: api.VerdictVerified}}
	for hits, want := range map[*api.Hits]string{{}: "verified (no matching request yet)", {Calls: 1}: "verified", nil: "verified"} {
		c.Hits = hits
		if got := describeVerdict(&c); got != want {
			t.Errorf("with the hits %+v, the verdict is %q", hits, got)
		}
	}
}

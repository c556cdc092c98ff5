package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
)

func TestCountDoubts_LastForOneWindow(t *testing.T) {
	t.Parallel()
	lost := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	losses := []counts.Loss{{Cause: counts.CauseOutage, Gateway: "gw-1", At: lost}}
	replaced := map[string]*state.Record{
		"c-1": {Correction: correction.Correction{AppliedAt: lost.Add(-time.Second)}},
		"c-2": {Correction: correction.Correction{AppliedAt: lost.Add(time.Second)}},
	}
	for name, tc := range map[string]struct {
		applied, now time.Duration // after the loss
		counter      string
		want         bool
	}{
		"within the window":          {-time.Minute, 59 * time.Minute, "", true},
		"after the window":           {-time.Minute, 61 * time.Minute, "", false},
		"a later limit":              {time.Minute, 2 * time.Minute, "", false},
		"replaces an affected limit": {time.Minute, 2 * time.Minute, "c-1", true},
		"replaces a later limit":     {time.Minute, 2 * time.Minute, "c-2", false},
		"replaces an unknown limit":  {time.Minute, 2 * time.Minute, "c-3", true},
	} {
		cor := &correction.Correction{Kind: correction.Rate, AppliedAt: lost.Add(tc.applied), Counter: tc.counter,
			Params: correction.Params{Window: correction.Window(time.Hour)}}
		var found Findings
		since := findCountingStart(cor, func(id string) *state.Record { return replaced[id] })
		addCountDoubts(&found, cor, losses, since, lost.Add(tc.now))
		if found.Has(api.DoubtCountsLost) != tc.want {
			t.Errorf("%s: doubts %v", name, found.doubts)
		}
	}
}

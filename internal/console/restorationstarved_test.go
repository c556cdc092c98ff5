package console

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestRestoration_WarnsOfMissingTrafficOnlyAfterWatching(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		soak, watched time.Duration
		want          bool
	}{{time.Hour, 0, false}, {time.Hour, 30 * time.Second, false}, {time.Hour, time.Minute, true}, {30 * time.Second, 20 * time.Second, true}} {
		d := restorationData{State: "running", Step: 1, Counts: &api.RestorationCounts{WatchedMS: tc.watched.Milliseconds()},
			Steps: []api.RestorationStage{{Soak: correction.Duration(tc.soak), Samples: new(int64(10)), Pass: "probes"}}}
		if got := d.Starved(); got != tc.want {
			t.Errorf("after %s of %s without requests: got %v", tc.watched, tc.soak, got)
		}
	}
}

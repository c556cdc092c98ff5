package restorations

import (
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/signaltype"
)

func TestGoesOn_RestartGivesAnAlertTimeToBeRenewed(t *testing.T) {
	t.Parallel()
	minute := func(n int) time.Time { return time.Date(2030, 1, 1, 0, n, 0, 0, time.UTC) }
	for name, tc := range map[string]struct {
		received, ends, stage, started, now int
		want                                bool
	}{
		"before its end":                   {10, 14, 5, 0, 13, true},
		"expired":                          {10, 14, 5, 0, 14, false},
		"expired during an outage":         {10, 14, 5, 30, 33, true},
		"not renewed after the outage":     {10, 14, 5, 30, 34, false},
		"resolved before the outage":       {10, 10, 5, 30, 31, false},
		"expired before the stage":         {10, 14, 20, 30, 31, false},
		"a long expiry is not given again": {10, 25, 5, 30, 35, false},
	} {
		s := &incident.Signal{Type: signaltype.AlertFiring, LastAt: minute(tc.received), EndedAt: minute(tc.ends)}
		if got := goesOn(s, minute(tc.stage), minute(tc.now), minute(tc.started), time.Hour); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

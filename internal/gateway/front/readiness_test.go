package front

import (
	"testing"
	"time"
)

func TestReadinessChecks_TellLoadBalancersFromScripts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		userAgent  string
		checks     int
		gap, since time.Duration
		want       bool
	}{
		{"", 0, 0, 0, false},
		{"", 1, 0, time.Second, true},
		{"kube-probe/1.33", 1, 0, 10 * time.Second, true},
		{"ELB-HealthChecker/2.0", 1, 0, 30 * time.Second, true},
		{"curl/8", 2, time.Second, 0, false},
		{"Go-http-client/1.1", 3, 30 * time.Second, 30 * time.Second, true},
		{"curl/8", 3, time.Hour, 0, false},
		{"", 3, time.Second, time.Hour, false},
	} {
		var checks ReadinessChecks
		now := time.Now()
		for range c.checks {
			now = now.Add(c.gap)
			checks.NoteCheck(c.userAgent, now)
		}
		if got := checks.IsWatched(now.Add(c.since)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

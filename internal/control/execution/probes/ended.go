package probes

import (
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
)

const (
	// keepEnded is how long the verdict about a correction stays in memory after it has ended.
	keepEnded = 24 * time.Hour

	// detailsKept is the number of ended corrections that also keep the result of each gateway. These results are
	// far larger than the verdict, and automatic blocking can end thousands of corrections in a day.
	detailsKept = 100
)

// lastResult is what stays in memory of an older correction that has ended.
type lastResult struct {
	verified   *api.Verified   // without points
	assessment *api.Assessment // nil if it was never assessed
}

// forgetEnded reduces older ended corrections to their verdicts, and deletes the verdicts that are too old. To hold
// the locks only briefly, it may leave some for the next call, and then returns false. The caller holds both locks.
func (c *Service) forgetEnded(s *state.State) (finished bool) {
	since := c.Cfg.Now().Add(-keepEnded)
	recent, examined := s.RecentIDs(detailsKept, since), 0
	for id, k := range c.known {
		if recent[id] {
			continue
		}
		if examined++; examined > mostExamined {
			return false
		}
		if delete(c.known, id); len(k.results) > 0 {
			c.ended[id] = &lastResult{c.lastVerdict(k), k.assessment}
		}
	}
	state.ForgetEnded(s, c.ended, since)
	return true
}

// lastVerdict returns the verdict about an ended correction, without its points.
func (c *Service) lastVerdict(k *standing) *api.Verified {
	var points []api.VerifiedPoint
	for _, p := range c.registry.Ordered() {
		points = k.results[p.Gateway].appendPoints(points, p.Gateway)
	}
	v := probe.Whole(points)
	v.Points = nil
	return &v
}

// Package measures answers how fast and how well incidents were handled, through the API and as
// Prometheus histograms. Package measure computes the figures from what the ledger has.
//
// Only the exposure of an incident needs the gateways: they are asked once its first restriction
// has taken effect, and their answer becomes an entry. Readers get figures only of the cases and
// incidents that they may see.
//
// The package also records the changes of each correction's verdict, from which the time to verify follows.
package measures

import (
	"cmp"
	"context"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/containment"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	traffic *traffic.Service
	memos   memos

	// CountMatching counts the served requests of an incident's prompts and callers. It is called without locks.
	CountMatching func(ctx context.Context, id string, from, until time.Time, looksBack bool) (*containment.Served, error)
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, traffic *traffic.Service) *Service {
	return &Service{Core: c, fleet: fleet, traffic: traffic}
}

// Module returns the package's route and its jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Handle(ops.GetResponseMetrics, c.getResponseMetrics),
		},
		Jobs: []core.Job{{Name: "measuring exposure", Run: c.measureExposures}, {Name: "recording verdicts", Run: c.recordVerdicts}},
	}
}

func (c *Service) getResponseMetrics(cl *core.Call) (api.Metrics, error) {
	since, err := cl.Query().Time("since")
	if err != nil {
		return api.Metrics{}, err
	}
	reader := core.Read(c.Core, func(s *state.State) incident.Reader {
		return s.ReaderOf(cl.Op)
	})
	now := c.EarliestNow()
	facts := c.readFacts(reader, since, now, nil)
	return c.compute(facts, since, now), nil
}

func (c *Service) compute(facts *measure.Facts, since, now time.Time) api.Metrics {
	return measure.Compute(facts, cmp.Or(c.Cfg.Thresholds, measure.DefaultThresholds), since, now)
}

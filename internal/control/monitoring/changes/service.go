// Package changes answers the question "what changed?". It records deployments and the changes that gateways report,
// finds changed prompts in the gateways' samples, and lists all these together with other entries of the ledger.
//
// To add a source that already writes ledger entries, list their type in kindsByType. Any other source adds its
// records in draftDetected.
package changes

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	signals  *signallog.Service
	traffic  *traffic.Service

	// Inbox opens the cases about faulty versions. It has to be set before the jobs run.
	Inbox *casework.Inbox

	goneBack sync.Map // has the IDs of the changes that have gone back
	rises    sync.Map // has the description of the reported rise, by the ID of a recent change

	hasReadRises atomic.Bool // rises has those of earlier processes too
	reportMu     sync.Mutex  // keeps two jobs from reporting the same change
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, signals *signallog.Service, traffic *traffic.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, signals: signals, traffic: traffic}
}

// Module returns the package's routes, clock and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Clock: c.draftDetected,
		Jobs: []core.Job{
			{Name: "changed prompts", Run: c.detectPromptChanges},
			{Name: "model versions", Run: c.watchVersions},
			{Name: "recent changes", Run: c.followChanges},
			{Name: "regressions", Run: c.watchRegressions},
		},
		Routes: slices.Concat(c.listRoutes(), c.createRoutes()),
	}
}

// draftDetected drafts the changes that gateways have reported. Those of a gateway's setup are written together with
// its new description. The caller holds mu.
func (c *Service) draftDetected(s *state.State, _ time.Time) []core.Draft {
	var reports []change.Record
	now := c.Cfg.Now()
	for _, p := range c.registry.Points {
		if now.Before(p.Lease) {
			reports = append(reports, p.PromptChanges...)
		}
		if p.Known {
			continue
		}
		if before := s.Points[p.Gateway]; before != nil {
			reports = append(reports, change.CompareSetups(before.Setup, p.Setup, "(first seen on gateway "+p.Gateway+")", now)...)
		} else if before = c.findPredecessor(s, p, now); before != nil {
			reports = append(reports, change.CompareSetups(before.Setup, p.Setup, "(new gateway "+p.Gateway+", compared with "+before.Name+")", now)...)
		}
	}
	markReviewers(s, reports)
	return draftNew(s, reports, now)
}

// markReviewers marks the changes to the detectors of session filters.
func markReviewers(s *state.State, reports []change.Record) {
	for i := range reports {
		if reports[i].Kind != api.ChangeConfiguration {
			continue
		}
		for _, r := range s.Unended {
			if f := r.Params.Filter; f.ReviewsSessions() {
				reports[i].MarkDetector(f.Detector)
			}
		}
	}
}

// draftNew drafts the reported changes that are not recorded yet.
func draftNew(s *state.State, reports []change.Record, now time.Time) []core.Draft {
	return slicesx.Map(s.Changes.SelectNew(reports, now), func(r change.Record) core.Draft { return core.Draft{Kind: change.TypeRecorded, Body: r} })
}

// findPredecessor returns the gateway with which to compare a new one, because a rollout can replace gateways by others
// with new names. It returns nil if a connected gateway has the same setup, or if none has any of its models.
func (c *Service) findPredecessor(s *state.State, p *registry.Point, now time.Time) (found *entry.PointBody) {
	var seen time.Time
	for name, recorded := range s.Points {
		other := c.registry.Points[name]
		switch {
		case other == nil:
		case now.Before(other.Lease) && recorded.Setup.Equal(p.Setup):
			return nil
		case !other.Seen.Before(seen) && slicesx.Overlap(recorded.Models, p.Models):
			found, seen = recorded, other.Seen
		}
	}
	return found
}

// Package afteractions serves after-action reviews. A review is drafted from the ledger whenever it is
// read, from what its reader may see; only what operators add is written. Packages afteraction and
// afteraction/draft have the rules, and package alerts reminds of what is overdue.
//
// An export leaves out the texts of personal notes and of entries with a need-to-know of their own, since
// a file is passed on and cannot be erased.
package afteractions

import (
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/containment"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/records/usage"
	"andon/internal/domain/execution/notice"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	fleet    *fleet.Service
	registry *registry.Service
	traffic  *traffic.Service
	usage    *usage.Service
	refusals refusals
	listings listings

	// Subjects and CountMatching say which requests an incident is about. They are called without locks.
	Subjects      subjects.Reader
	CountMatching func(ctx context.Context, id string, from, until time.Time, looksBack bool) (*containment.Served, error)

	// Silent returns the contacts that got a notice and have not answered it. It is called without locks.
	Silent func(*notice.Notice) []string
	// NoContact returns the orgs that corrections affect and that have no contact. It is called without locks.
	NoContact func([]*correction.Correction) []string
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, fleet *fleet.Service, registry *registry.Service, traffic *traffic.Service, usage *usage.Service) *Service {
	return &Service{Core: c, casework: casework, fleet: fleet, registry: registry, traffic: traffic, usage: usage}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.listRoutes(), c.readRoutes(), c.writeRoutes()),
		Jobs:   []core.Job{{Name: "refused commands", Run: c.recordRefusals}},
	}
}

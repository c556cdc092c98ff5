// Package evidence takes snapshots of the system before corrections change it, and seals
// them in the ledger, with proofs. A stop never waits for it.
package evidence

import (
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
	"andon/internal/control/records/transcripts"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet       *fleet.Service
	registry    *registry.Service
	trust       *trust.Service
	transcripts *transcripts.Service
	Evidence    evidenceKeeper
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, trust *trust.Service, transcripts *transcripts.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, trust: trust, transcripts: transcripts}
}

// Module returns the package's routes, clock and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: c.evidenceRoutes(),
		Clock:  c.evidenceClock,
		Jobs:   []core.Job{{Name: "evidence", Run: c.keepEvidence}, {Name: "orphaned evidence files", Run: c.sweepAfterStart}},
	}
}

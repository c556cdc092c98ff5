// Package alerts sends alerts about ledger entries to webhooks, at least once and in order,
// and warns of gaps in the on-call rosters.
package alerts

import (
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	Alerts    alerts
	rosters   rosterWatch

	// ListUnreachable returns the plan's contacts without a working channel. It is set before the control plane
	// starts, and called without locks.
	ListUnreachable func() []string

	reminded time.Time // when Remind last looked; used only by it
	reviewed time.Time // when it last found nothing due, after-action reviews included
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.endpointRoutes(), c.rosterRoutes(), c.shiftRoutes()),
		Clock:  c.alertClock,
	}
}

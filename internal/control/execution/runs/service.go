// Package runs carries out playbooks. A run acts in the name of the operator who started
// it, and cannot do more than that operator's roles allow.
package runs

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct  *correct.Service
	fleet    *fleet.Service
	registry *registry.Service
	preview  *preview.Service
	trust    *trust.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, preview *preview.Service, trust *trust.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, preview: preview, trust: trust}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.viewRoutes(), c.cacaoRoutes(), c.simulationRoutes(), c.runRoutes()),
		Clock:   c.playbookClock,
		Actions: map[string]core.Action{revokeAction: core.TypedAction(doRevoke)},
	}
}

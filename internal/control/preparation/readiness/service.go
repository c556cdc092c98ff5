// Package readiness manages the plan, and checks whether anything is missing before a model
// may be deployed. Findings can be waived for a limited time.
package readiness

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
	"andon/plan"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	trust    *trust.Service

	// ObservePaging returns how people can be paged. It is set before the control plane starts, and called without locks.
	ObservePaging func() plan.Paging
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, trust *trust.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, trust: trust}
}

// Module returns the package's routes and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.readinessRoutes(), c.planRoutes()),
		Actions: map[string]core.Action{"plan": core.TypedAction(c.doPlan), "waive": c.doWaive},
		Current: map[string]core.Current{"plan": c.planNow},
	}
}

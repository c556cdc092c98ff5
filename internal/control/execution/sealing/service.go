// Package sealing serves the API for the custody cases of package custody. Opening a case
// stops the model in the same transaction.
package sealing

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	preview  *preview.Service
	trust    *trust.Service
}

// New returns the service.
func New(c *core.Core, registry *registry.Service, preview *preview.Service, trust *trust.Service) *Service {
	return &Service{Core: c, registry: registry, preview: preview, trust: trust}
}

// Module returns the package's routes, actions and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.custodyRoutes(), c.stepRoutes(), c.leakRoutes()),
		Actions: map[string]core.Action{"withdraw": core.TypedAction(c.doWithdraw)},
		Clock:   c.custodyClock,
	}
}

// Package appeals stores the appeals of restricted callers, finds the requests that they name, and
// lets operators decide them.
//
// Gateways are asked about a request only after its appeal was answered, so neither the answer nor
// its timing tells an appellant anything about a request. A decision changes no correction: an
// overturned appeal proposes an exception, a lift or a removal from a list, which needs the same
// approvals as any other. Appeals are refused while too many wait or the disk is nearly full.
package appeals

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	lists    *namedlist.Service
	listed   listings
	arrived  chan struct{} // wakes the job that looks requests up
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, lists *namedlist.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, lists: lists, arrived: make(chan struct{}, 1)}
}

// Module returns the package's routes and its job. Appeals arrive at the address of the public
// forms, which is not among the routes.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.readRoutes(), c.decisionRoutes()),
		Jobs:   []core.Job{{Name: "looking up appealed requests", Run: c.lookUpAll}},
	}
}

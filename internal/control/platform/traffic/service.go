// Package traffic tells operators what became of requests: it lists them, with who made them, and
// counts them over time. Gateways record both. The package asks them when an operator wants to
// know, merges their answers, and says which gateways are missing. It stores nothing, except the
// latest counts for two seconds, and counts and lists for as long as max_age allows.
package traffic

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet  *fleet.Service
	recent cache[order.TrafficAsk, api.Traffic]
	listed cache[string, api.RequestList] // by the query; without the corrections, which depend on the reader
	summed cache[string, Usage]           // by the question to the gateways
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service) *Service { return &Service{Core: c, fleet: fleet} }

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: slices.Concat(c.countRoutes(), c.reportRoutes())}
}

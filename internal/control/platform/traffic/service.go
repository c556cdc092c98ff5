// Package traffic tells operators what became of requests: it lists them, with who made them, and
// counts them over time. Gateways record both. When an operator wants to know, the package asks
// ClickHouse for what gateways have delivered, if it is configured, and the gateways for the rest. It
// merges the answers, and says what they lack. It stores nothing, except the
// latest counts for two seconds, and counts and lists for as long as max_age allows.
package traffic

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/requeststore"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/regression"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	store    *requeststore.Service
	recent   cache[order.TrafficAsk, api.Traffic]
	listed   cache[string, api.RequestList] // by the query; without the corrections, which depend on the reader
	summed   cache[string, Usage]           // by the question to the gateways

	// These come from package ratings, and have to be set before the control plane starts.
	ListRatedBad func(mark.Mark, *order.RequestsAsk) (ids []string, isWhole bool)
	CompareMarks func(*change.Trace, regression.Period) (before, after api.Marks)
}

// New returns the service. store may be nil.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, store *requeststore.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, store: store}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: slices.Concat(c.countRoutes(), c.reportRoutes())}
}

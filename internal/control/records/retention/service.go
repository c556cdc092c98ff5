// Package retention erases data whose retention period is over, except what an open
// incident or a legal hold still needs.
package retention

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/records/evidence"
	"andon/internal/control/records/requeststore"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	evidence *evidence.Service
	requests *requeststore.Service
	Erasures *order.Erasures // copies of erasures outside of the data folder
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, evidence *evidence.Service, requests *requeststore.Service) *Service {
	return &Service{Core: c, casework: casework, evidence: evidence, requests: requests}
}

// Module returns the package's routes, actions and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.scheduleRoutes(), c.holdRoutes(), c.erasureRoutes()),
		Actions: map[string]core.Action{"erase": core.TypedAction(c.doErase), "release": core.TypedAction(c.doRelease)},
		Jobs: []core.Job{
			{Name: "retention", Run: c.keepRetention},
			{Name: "erasures", Run: c.finishInterrupted},
			{Name: "retention in ClickHouse", Run: c.keepStoreRetention},
		},
	}
}

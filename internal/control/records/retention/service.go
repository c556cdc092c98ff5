// Package retention erases data whose retention period is over, except what an open
// incident or a legal hold still needs.
package retention

import (
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/records/evidence"
	"andon/internal/ops"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	evidence *evidence.Service
	Erasures *order.Erasures // copies of erasures outside of the data folder
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, evidence *evidence.Service) *Service {
	return &Service{Core: c, casework: casework, evidence: evidence}
}

// Module returns the package's routes, actions and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.HandleRaw(ops.GetRetention.Spec, c.getRetention),
			core.HandleRaw(ops.PlaceLegalHold.Spec, c.postRetentionHold),
			core.HandleRaw(ops.ReleaseLegalHold.Spec, c.postRetentionRelease),
			core.HandleRaw(ops.ConfirmClock.Spec, c.postRetentionClock),
			core.HandleRaw(ops.ErasePersonal.Spec, c.postErase),
		},
		Actions: map[string]core.Action{"erase": core.TypedAction(c.doErase), "release": core.TypedAction(c.doRelease)},
		Jobs:    []core.Job{{Name: "retention", Run: c.keepRetention}, {Name: "erasures", Run: c.finishInterrupted}},
	}
}

// Package readiness manages the plan, and checks whether anything is missing before a model
// may be deployed. Findings can be waived for a limited time.
package readiness

import (
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet *fleet.Service
	trust *trust.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, trust *trust.Service) *Service {
	return &Service{Core: c, fleet: fleet, trust: trust}
}

// Module returns the package's routes and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.HandleRaw(ops.GetReadiness.Spec, c.getReadiness),
			core.HandleRaw(ops.GetObserved.Spec, c.getObserved),
			core.HandleRaw(ops.ListReadinessRules.Spec, c.getReadinessRules),
			core.HandleRaw(ops.ListWaivers.Spec, c.getWaivers),
			core.Unconverted(ops.WaiveFinding, c.postWaiver),
			core.Unconverted(ops.WithdrawWaiver, c.postUnwaive),
			core.HandleRaw(ops.ApplyPlan.Spec, c.postPlan),
			core.HandleRaw(ops.GetPlan.Spec, c.getPlan),
			core.HandleRaw(ops.ListPlanVersions.Spec, c.getPlanVersions),
			core.HandleRaw(ops.GetPlanVersion.Spec, c.getPlanVersion),
			core.HandleRaw(ops.GetPlanProposal.Spec, c.getPlanProposal),
			core.HandleRaw(ops.GetPlanSchema.Spec, c.getPlanSchema),
		},
		Actions: map[string]core.Action{"plan": core.TypedAction(c.doPlan), "waive": c.doWaive},
		Current: map[string]core.Current{"plan": c.planNow},
	}
}

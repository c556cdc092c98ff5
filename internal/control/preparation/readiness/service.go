// Package readiness manages the plan, and checks whether anything is missing before a model
// may be deployed. Findings can be waived for a limited time.
package readiness

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/plan"
	"math"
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
			core.Get("/api/v1/readiness", "readiness.read", c.getReadiness).
				Doc("getReadiness", "Check whether the active plan is ready for a deployment", "Use this in a deployment pipeline, and deploy only if ready is true. The check collects traffic data from the gateways, which takes up to 3 seconds.").
				Gives(200, plan.Report{}, "The report, in which ready is true if no finding is blocking"),
			core.Get("/api/v1/readiness/observed", "readiness.read", c.getObserved).
				Doc("getObserved", "Get the live data needed to check a plan before you apply it").Gives(200, plan.Observed{}, "The gateways, models, operators, traffic and drills that the control plane knows"),
			core.Get("/api/v1/readiness/rules", "readiness.read", c.getReadinessRules).
				Doc("listReadinessRules", "List the rules of the plan check").Gives(200, api.ReadinessRuleList{}, "All rules, with IDs that never change"),
			core.Get("/api/v1/readiness/waivers", "readiness.read", c.getWaivers).
				Doc("listWaivers", "List waivers, oldest first").Query("state", "return only waivers in this state", "active", "expired", "withdrawn").
				Query("after", "waiver ID to continue after, from the next field of the previous page").Number("limit", "page size", 1, 500).Gives(200, api.WaiverList{}),
			core.PostBody("/api/v1/readiness/waivers", "readiness.waive", c.postWaiver).
				Doc("waiveFinding", "Waive a finding until a given time", "A waiver needs the same role and approvals as applying a plan. You cannot waive a finding about yourself.").Gives(201, api.Waiver{}, "The waiver, which keeps the finding from blocking until it expires").MayWait(),
			core.PostBody("/api/v1/readiness/waivers/{id}/withdraw", "readiness.unwaive", c.postUnwaive).
				Doc("withdrawWaiver", "Withdraw a waiver, so that its finding counts again").Gives(200, api.Waiver{}, "The withdrawn waiver"),
			core.Post("/api/v1/plan", "plan.apply", c.postPlan).
				Doc("applyPlan", "Apply a plan", "The control plane validates the plan, and applies it only if the version that it replaces is still active. The active plan's rules determine who may apply it and which approvals are needed.").
				Flag("break_glass", "set to true to skip the required approvals in an emergency, which alerts your team and requires a review").Takes(api.NewPlan{}).
				Gives(200, api.PlanVersion{}, "The plan was already active, so nothing changed").Gives(201, api.PlanVersion{}, "The new version").MayWait(),
			core.Get("/api/v1/plan", "plan.read", c.getPlan).
				Doc("getPlan", "Get the active plan", "If no plan is active, the response is 404 with the code no_plan, and the built-in approval rules apply.").
				Gives(200, api.PlanVersion{}, "The active version"),
			core.Get("/api/v1/plan/versions", "plan.read", c.getPlanVersions).
				Doc("listPlanVersions", "List the versions of the plan, newest first").Number("before", "return only versions with a lower number", 1, math.MaxInt32).
				Number("limit", "page size, default 50", 1, 200).Gives(200, api.PlanVersionList{}),
			core.Get("/api/v1/plan/versions/{n}", "plan.read", c.getPlanVersion).
				Doc("getPlanVersion", "Get a version of the plan").In("n", "version number, starting at 1").Gives(200, api.PlanVersion{}, "The version"),
			core.Get("/api/v1/plan/proposals/{id}", "plan.read", c.getPlanProposal).
				Doc("getPlanProposal", "Get a plan that is waiting for approval, with its changes").In("id", "ID of the approval request, such as a-1").
				Gives(200, api.PlanProposal{}, "The proposal"),
			core.Get("/api/v1/plan/schema", "plan.read", c.getPlanSchema).
				Doc("getPlanSchema", "Get the JSON Schema of a plan's files").Gives(200, map[string]any{}, "The schema, draft 2020-12"),
		},
		Actions: map[string]core.Action{"plan": core.TypedAction(c.doPlan), "waive": c.doWaive},
		Current: map[string]core.Current{"plan": c.planNow},
	}
}

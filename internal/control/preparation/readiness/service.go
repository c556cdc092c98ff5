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
				Doc("getReadiness", "Check whether the current plan is ready for a deployment", "For deployment pipelines: let a deployment through only if ready is true. Gateways are asked for their traffic, which takes at most 3 s.").
				Gives(200, plan.Report{}, "The report; ready is true if no finding blocks"),
			core.Get("/api/v1/readiness/observed", "readiness.read", c.getObserved).
				Doc("getObserved", "Get the observed state, to check a plan that is not in force").Gives(200, plan.Observed{}, "The current state"),
			core.Get("/api/v1/readiness/rules", "readiness.read", c.getReadinessRules).
				Doc("listReadinessRules", "List the rules of the readiness gate").Gives(200, api.ReadinessRuleList{}, "All rules; their ids are stable"),
			core.Get("/api/v1/readiness/waivers", "readiness.read", c.getWaivers).
				Doc("listWaivers", "List waivers, oldest first").Query("state", "only in this state", "active", "expired", "withdrawn").
				Query("after", "the next of the previous page").Number("limit", "page size", 1, 500).Gives(200, api.WaiverList{}),
			core.PostBody("/api/v1/readiness/waivers", "readiness.waive", c.postWaiver).
				Doc("waiveFinding", "Waive a finding until a given time", "This needs the same authority as applying a plan. You cannot waive a finding about yourself.").Gives(201, api.Waiver{}, "The waiver. The finding does not block until it ends").MayWait(),
			core.PostBody("/api/v1/readiness/waivers/{id}/withdraw", "readiness.unwaive", c.postUnwaive).
				Doc("withdrawWaiver", "Withdraw a waiver. The finding counts again at once").Gives(200, api.Waiver{}, "The withdrawn waiver"),
			core.Post("/api/v1/plan", "plan.apply", c.postPlan).
				Doc("applyPlan", "Apply a plan", "The whole plan is checked again. It is only applied if the version that it replaces is still in force. The rules of the current plan decide who may apply it and which approvals are needed.").
				Flag("break_glass", "true: use break-glass, without the required approvals. It raises an alarm and is reviewed").Takes(api.NewPlan{}).
				Gives(200, api.PlanVersion{}, "The plan was already in force; nothing was changed").Gives(201, api.PlanVersion{}, "The new version").MayWait(),
			core.Get("/api/v1/plan", "plan.read", c.getPlan).
				Doc("getPlan", "Get the current plan", "While no plan is in force, the answer is 404 with the code no_plan, and built-in rules apply.").
				Gives(200, api.PlanVersion{}, "The current version"),
			core.Get("/api/v1/plan/versions", "plan.read", c.getPlanVersions).
				Doc("listPlanVersions", "List the versions of the plan, newest first").Number("before", "only versions before this one", 1, math.MaxInt32).
				Number("limit", "page size, default 50", 1, 200).Gives(200, api.PlanVersionList{}),
			core.Get("/api/v1/plan/versions/{n}", "plan.read", c.getPlanVersion).
				Doc("getPlanVersion", "Get a version of the plan").In("n", "its number, from 1").Gives(200, api.PlanVersion{}, "The version"),
			core.Get("/api/v1/plan/proposals/{id}", "plan.read", c.getPlanProposal).
				Doc("getPlanProposal", "Get a plan that waits for approval, with its changes").In("id", "of the request for approval, such as a-1").
				Gives(200, api.PlanProposal{}, "The proposal"),
			core.Get("/api/v1/plan/schema", "plan.read", c.getPlanSchema).
				Doc("getPlanSchema", "Get the JSON Schema of a plan's files").Gives(200, map[string]any{}, "The schema, draft 2020-12"),
		},
		Actions: map[string]core.Action{"plan": core.TypedAction(c.doPlan), "waive": c.doWaive},
		Current: map[string]core.Current{"plan": c.planNow},
	}
}

// Package decide manages decisions about incidents: their options, what each would do,
// criteria for lifting, and the default that applies when the time is over.
package decide

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/runs"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct *correct.Service
	fleet   *fleet.Service
	preview *preview.Service
	runs    *runs.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, preview *preview.Service, runs *runs.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, preview: preview, runs: runs}
}

// Module returns the package's routes and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/decisions", "decision.open", c.postDecision).
				Doc("openDecision", "Create a decision and compare its options, which always include doing nothing").
				Gives(201, api.DecisionRecord{}, "The decision"),
			core.Get("/api/v1/decisions", "decision.read", c.getDecisions).
				Doc("listDecisions", "List decisions, newest first, and the open decisions of playbook runs").
				Query("state", "Only decisions in this state", "open", "decided", "defaulted").Query("incident", "Only decisions of this incident").
				Query("after", "The after value from the previous page").Number("limit", "The page size (default 50)", 1, 500).Gives(200, api.DecisionList{}),
			core.Get("/api/v1/decisions/{id}", "decision.read", c.getDecision).
				Doc("getDecision", "Get a decision with its compared options and, once decided, the outcome").In("id", "The decision ID").Gives(200, api.DecisionRecord{}),
			core.Post("/api/v1/decisions/{id}/compare", "decision.compare", c.postCompare).
				Doc("compareOptions", "Compare the options again, using current traffic, latency, terms and approval rules").In("id", "The decision ID").
				Gives(200, api.DecisionRecord{}),
			core.Post("/api/v1/decisions/{id}/decide", "decision.decide", c.postDecide).
				Doc("decide", "Choose an option and apply it in one transaction. New restrictions apply immediately, but loosening may need approval").
				In("id", "The decision ID").Flag("break_glass", "If true, bypass the required approvals. This needs step-up authentication, alerts your team and is reviewed afterward").
				Query("evidence", "Whether to take an evidence snapshot before the change. The default is take for incidents and for stops at L3 or above", "take", "skip").
				Query("evidence_reason", "The reason for evidence=skip, stored in the audit log").Takes(api.DecisionChoice{}).Gives(200, api.DecisionRecord{}).MayWait(),
			core.PostBody("/api/v1/decisions/{id}/dissent", "decision.dissent", c.postDissent).
				Doc("dissent", "Permanently record a dissent, before or after the decision").In("id", "The decision ID").
				Gives(200, api.DecisionRecord{}),
			core.PostBody("/api/v1/decisions/{id}/criteria", "decision.criterion", c.postCriterion).
				Doc("tickCriterion", "Mark a criterion for lifting as met, with the evidence").In("id", "The decision ID").Gives(200, api.DecisionRecord{}),
			core.PostBody("/api/v1/runs/{id}/decide", "run.decide", c.postRunDecide).
				Doc("decideRun", "Decide a step of a playbook run, or what happens after a temporary containment").Gives(200, api.Run{}),
		},
		Actions: map[string]core.Action{casework.DoesDecide: c.doDecide},
		Clock:   casework.DecisionsOfClosed,
		Current: map[string]core.Current{casework.DoesDecide: c.decideNow},
	}
}

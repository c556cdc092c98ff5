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
				Doc("openDecision", "Open a decision. Its options are pinned, checked and compared. Doing nothing is always one of them").
				Gives(201, api.DecisionRecord{}, "The decision"),
			core.Get("/api/v1/decisions", "decision.read", c.getDecisions).
				Doc("listDecisions", "List decisions, newest first, and the open choices of playbook runs").
				Query("state", "only in this state", "open", "decided", "defaulted").Query("incident", "only of this incident").
				Query("after", "the after of the previous page").Number("limit", "page size, default 50", 1, 500).Gives(200, api.DecisionList{}),
			core.Get("/api/v1/decisions/{id}", "decision.read", c.getDecision).
				Doc("getDecision", "Get a decision with its compared options and, once decided, the outcome").In("id", "of the decision").Gives(200, api.DecisionRecord{}),
			core.Post("/api/v1/decisions/{id}/compare", "decision.compare", c.postCompare).
				Doc("compareOptions", "Compare the options again, with current reach, speed, terms and authority").In("id", "of the decision").
				Gives(200, api.DecisionRecord{}),
			core.Post("/api/v1/decisions/{id}/decide", "decision.decide", c.postDecide).
				Doc("decide", "Choose an option and carry it out in the same transaction. What tightens applies at once; what loosens may need approvals").
				In("id", "of the decision").Flag("break_glass", "true: use break-glass, without the required approvals. It raises an alarm, is reviewed, and needs a step-up").
				Query("evidence", "whether to seal the state before the change as evidence; default: take if it belongs to an incident or is a stop at L3 or above", "take", "skip").
				Query("evidence_reason", "reason for evidence=skip, stored in the ledger").Takes(api.DecisionChoice{}).Gives(200, api.DecisionRecord{}).MayWait(),
			core.PostBody("/api/v1/decisions/{id}/dissent", "decision.dissent", c.postDissent).
				Doc("dissent", "Record a dissent, before or after the decision. It is kept permanently").In("id", "of the decision").
				Gives(200, api.DecisionRecord{}),
			core.PostBody("/api/v1/decisions/{id}/criteria", "decision.criterion", c.postCriterion).
				Doc("tickCriterion", "Mark a criterion for lifting as met, with the evidence").In("id", "of the decision").Gives(200, api.DecisionRecord{}),
			core.PostBody("/api/v1/runs/{id}/decide", "run.decide", c.postRunDecide).
				Doc("decideRun", "Decide a step of a run, or what follows a temporary containment").Gives(200, api.Run{}),
		},
		Actions: map[string]core.Action{casework.DoesDecide: c.doDecide},
		Clock:   casework.DecisionsOfClosed,
		Current: map[string]core.Current{casework.DoesDecide: c.decideNow},
	}
}

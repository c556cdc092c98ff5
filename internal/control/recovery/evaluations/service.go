// Package evaluations stores the regression cases of incidents, runs them through a gateway, and answers
// the gate variable eval[case].
//
// Guarantees:
//   - A call passes a correction only if an allowance in the ledger names that correction. The allowance
//     needs what any exception needs, unless the plan lets the incident's commander give it alone.
//   - The exception is in the signed statement of each call, never in an order. So nothing loosens for
//     other callers, on any release of a gateway, and a crash leaves nothing to take back.
//   - After a crash, a run is recorded as unknown and counts as having used all that was left of its bounds.
//   - The runs of one incident take turns, so that shared bounds hold.
//   - A case is visible to those who may read its file.
package evaluations

import (
	"sync"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/probes"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/recovery/evaluation"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	probes   *probes.Service
	casework *casework.Service
	wake     chan struct{}

	mu       sync.Mutex         // taken after the core's lock; never held during I/O
	active   map[string]*active // the runs of this process, by id of the case
	policy   *correction.Policy // see policyNow
	revision uint64             // of policy
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, probes *probes.Service, casework *casework.Service) *Service {
	return &Service{Core: c, fleet: fleet, probes: probes, casework: casework, wake: make(chan struct{}, 1), active: map[string]*active{}}
}

// Module returns the package's routes, its action and its job.
func (c *Service) Module() core.Module {
	const id = "of the case, or its name"
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/evaluations", "evaluation.add", c.postCase).
				Doc("addEvaluation", "Add a regression case to an incident", "Its file becomes an attachment of the incident. It replaces a case of the same name that has neither passed nor failed.").
				Gives(200, api.EvaluationView{}, "The incident has this case already").Gives(201, api.EvaluationView{}),
			core.Get("/api/v1/evaluations", "evaluation.read", c.getCases).
				Doc("listEvaluations", "List regression cases, newest first").Query("incident", "only of this incident").
				Query("after", "continue after this id, which is next in the previous answer").Number("limit", "page size; default 50", 1, 500).Gives(200, api.EvaluationList{}),
			core.Get("/api/v1/evaluations/{id}", "evaluation.read", c.getCase).
				Doc("getEvaluation", "Get a regression case with its results, and the counts of a run that is under way").In("id", id).Gives(200, api.EvaluationView{}),
			core.PostBody("/api/v1/evaluations/{id}/run", "evaluation.run", c.postRun).
				Doc("runEvaluation", "Run a regression case at the provider", "If corrections are in the way, this asks for an exception from them. Get the case until its first result is neither queued nor running.").
				In("id", id).Flag("break_glass", "true: without approvals; it sends an alert and is reviewed").MayWait().Gives(200, api.EvaluationView{}, "The run is queued"),
			core.Post("/api/v1/evaluations/{id}/stop", "evaluation.stop", c.postStop).For("evaluation.run").
				Doc("stopEvaluation", "End the run and the exception of a regression case", "It no longer runs by itself until an operator runs it.").
				In("id", id).Reason(false).Gives(200, api.EvaluationView{}),
		},
		Actions: map[string]core.Action{evaluation.Act: core.TypedAction(c.doRun)},
		Jobs:    []core.Job{{Name: "evaluations", Run: c.work}},
	}
}

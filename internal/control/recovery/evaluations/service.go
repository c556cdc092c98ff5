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
	const id = "ID or name of the eval"
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/evaluations", "evaluation.add", c.postCase).
				Doc("addEvaluation", "Create an eval for an incident", "The eval file becomes an attachment of the incident. It replaces an eval with the same name, unless that eval has already passed or failed.").
				Gives(200, api.EvaluationView{}, "The incident already has this eval").Gives(201, api.EvaluationView{}),
			core.Get("/api/v1/evaluations", "evaluation.read", c.getCases).
				Doc("listEvaluations", "List evals, newest first").Query("incident", "list only the evals of this incident").
				Query("after", "the \"next\" value from the previous page").Number("limit", "page size; default 50", 1, 500).Gives(200, api.EvaluationList{}),
			core.Get("/api/v1/evaluations/{id}", "evaluation.read", c.getCase).
				Doc("getEvaluation", "Get an eval with its results and the progress of its current run").In("id", id).Gives(200, api.EvaluationView{}),
			core.PostBody("/api/v1/evaluations/{id}/run", "evaluation.run", c.postRun).
				Doc("runEvaluation", "Run an eval against the model provider", "If corrections restrict the eval's requests, this requests an exception from them. Poll the eval until its latest result is no longer queued or running.").
				In("id", id).Flag("break_glass", "if true, skip the required approvals (break-glass); this sends an alert and is reviewed afterward").MayWait().Gives(200, api.EvaluationView{}, "The run is queued"),
			core.Post("/api/v1/evaluations/{id}/stop", "evaluation.stop", c.postStop).For("evaluation.run").
				Doc("stopEvaluation", "Stop an eval and end its exception from corrections", "The eval does not run automatically again until an operator runs it.").
				In("id", id).Reason(false).Gives(200, api.EvaluationView{}),
		},
		Actions: map[string]core.Action{evaluation.Act: core.TypedAction(c.doRun)},
		Jobs:    []core.Job{{Name: "evaluations", Run: c.work}},
	}
}

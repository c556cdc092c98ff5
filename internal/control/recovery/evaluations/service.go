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
//   - A failed case is replaced only with a reason, and with the approvals that a lift of its corrections needs.
//   - A case is visible to those who may read its file.
//   - Recorded requests get into a file, and out of it, only under the act transcripts.
//   - A file with an erased user's requests is deleted as soon as its case gates no correction.
package evaluations

import (
	"slices"
	"sync"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/probes"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/transcripts"
	"andon/internal/domain/recovery/evaluation"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct     *correct.Service
	fleet       *fleet.Service
	registry    *registry.Service
	probes      *probes.Service
	casework    *casework.Service
	transcripts *transcripts.Service
	wake        chan struct{}

	mu       sync.Mutex         // taken after the core's lock; never held during I/O
	active   map[string]*active // the runs of this process, by id of the case
	policy   *correction.Policy // see policyNow
	revision uint64             // of policy
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, probes *probes.Service, casework *casework.Service, transcripts *transcripts.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, probes: probes, casework: casework, transcripts: transcripts, wake: make(chan struct{}, 1), active: map[string]*active{}}
}

// Module returns the package's routes, its actions and its jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.addRoutes(), c.viewRoutes(), c.runRoutes()),
		Actions: map[string]core.Action{
			evaluation.Act:        core.TypedAction(c.doRun),
			evaluation.ReplaceAct: core.TypedAction(c.doAllowReplacement),
		},
		Jobs: []core.Job{{Name: "evaluations", Run: c.work}, {Name: "evals of erased users", Run: c.followErasures}},
	}
}

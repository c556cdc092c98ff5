// Package reconcile finds out what a ledger that was restored from a backup lacks. What
// gateways still enforce stays in force until an operator adopts or drops it.
package reconcile

import (
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
	"andon/internal/control/records/retention"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/bus"
	"andon/internal/lib/syncx"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	audit       *audit.Service
	casework    *casework.Service
	correct     *correct.Service
	fleet       *fleet.Service
	registry    *registry.Service
	namedlist   *namedlist.Service
	retention   *retention.Service
	trust       *trust.Service
	revocations revocationFile
	hungWrites  hungWrites
	comparing   syncx.LongMutex  // held while a gateway's erasures and revocations are compared
	resigned    resignedErasures // guarded by comparing
	backupEnds  time.Time        // of the last entry of a ledger that was restored before this start
	heldLists   heldLists        // has its own lock
	Listening   atomic.Int64     // when messages from gateways were first accepted, in Unix ns; 0: not yet

	policyChanged chan struct{} // wakes copyPolicy

	evidence     atomic.Pointer[lossEvidence]    // of the latest entry that is known to be missing
	lostCommands atomic.Pointer[[]actuator.Note] // for each actuator, the last command if the ledger lacks it
}

// New returns the service.
func New(c *core.Core, audit *audit.Service, casework *casework.Service, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, namedlist *namedlist.Service, retention *retention.Service, trust *trust.Service) *Service {
	return &Service{Core: c, audit: audit, casework: casework, correct: correct, fleet: fleet, registry: registry, namedlist: namedlist, retention: retention, trust: trust,
		policyChanged: make(chan struct{}, 1)}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  c.recoveredRoutes(),
		Actions: map[string]core.Action{"reinstate": core.TypedAction(c.doReinstate)},
		Clock:   c.draftLosses,
		Jobs:    []core.Job{{Name: "the copy of the policy", Run: c.copyPolicy}},
		Bus: map[string]func(bus.Msg){
			order.SubjectForgotten: c.onForgotten,
		},
	}
}

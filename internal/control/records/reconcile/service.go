// Package reconcile finds out what a ledger that was restored from a backup lacks. What
// gateways still enforce stays in force until an operator adopts or drops it.
package reconcile

import (
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/control/records/retention"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	audit       *audit.Service
	casework    *casework.Service
	correct     *correct.Service
	fleet       *fleet.Service
	namedlist   *namedlist.Service
	retention   *retention.Service
	trust       *trust.Service
	revocations revocationFile
	comparing   sync.Mutex       // held while a gateway's erasures and revocations are compared
	resigned    resignedErasures // guarded by comparing
	backupEnds  time.Time        // of the last entry of a ledger that was restored before this start
	heldLists   heldLists        // has its own lock
	Listening   atomic.Int64     // when messages from gateways were first accepted, in Unix ns; 0: not yet

	evidence     atomic.Pointer[lossEvidence]    // of the latest entry that is known to be missing
	lostCommands atomic.Pointer[[]actuator.Note] // for each actuator, the last command if the ledger lacks it
}

// New returns the service.
func New(c *core.Core, audit *audit.Service, casework *casework.Service, correct *correct.Service, fleet *fleet.Service, namedlist *namedlist.Service, retention *retention.Service, trust *trust.Service) *Service {
	return &Service{Core: c, audit: audit, casework: casework, correct: correct, fleet: fleet, namedlist: namedlist, retention: retention, trust: trust}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/recovered", "recovered.read", c.getRecovered).
				Doc("listRecovered", "List the changes recovered from gateways after a backup restore, to keep (adopt) or undo (drop)", "Every change is active, except corrections whose starts_at is in the future. The field kept lists corrections that gateways enforce but the control plane has not recovered yet. If recovery takes more than a few seconds, check the control plane's log.").
				Gives(200, api.RecoveredList{}, "The recovered changes"),
			core.PostBody("/api/v1/recovered/{id}/adopt", "recovered.adopt", c.postAdopt).
				Doc("adoptRecovered", "Keep a change recovered after a backup restore. This needs the same approvals as making the change").In("id", "ID of the change, such as c-7, k-3, list:NAME or app:NAME").
				Gives(200, api.Recovered{}, "The change that was kept"),
			core.PostBody("/api/v1/recovered/{id}/drop", "recovered.drop", c.postDrop).
				Doc("dropRecovered", "Undo a change recovered after a backup restore. This needs the same approvals as lifting a correction", "This lifts a correction, makes a revoked API key valid again, or returns a list to its version in the backup.").
				In("id", "ID of the change, such as c-7, k-3 or list:NAME").Flag("break_glass", "if true, skip the required approvals in an emergency. This requires step-up authentication, sends an alert and is reviewed afterward").Gives(200, api.Recovered{}, "The change that was undone").MayWait(),
		},
		Actions: map[string]core.Action{"reinstate": core.TypedAction(c.doReinstate)},
		Clock:   c.draftLosses,
		Bus: map[string]func(bus.Msg){
			order.SubjectForgotten: c.onForgotten,
		},
	}
}

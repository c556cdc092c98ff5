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
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/control/records/retention"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework    *casework.Service
	correct     *correct.Service
	fleet       *fleet.Service
	namedlist   *namedlist.Service
	retention   *retention.Service
	trust       *trust.Service
	revocations revocationFile
	comparing   sync.Mutex   // held while a gateway's erasures and revocations are compared
	backupEnds  time.Time    // of the last entry of a ledger that was restored before this start
	heldLists   heldLists    // has its own lock
	Listening   atomic.Int64 // when messages from gateways were first accepted, in Unix ns; 0: not yet
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, correct *correct.Service, fleet *fleet.Service, namedlist *namedlist.Service, retention *retention.Service, trust *trust.Service) *Service {
	return &Service{Core: c, casework: casework, correct: correct, fleet: fleet, namedlist: namedlist, retention: retention, trust: trust}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/recovered", "recovered.read", c.getRecovered).
				Doc("listRecovered", "List what was recovered from gateways after a restore from a backup, and has to be adopted or dropped", "All of it is in force, except corrections with a later starts_at. Kept lists what gateways enforce and the ledger does not have yet: it is recovered within seconds, or the control plane's log has the reason.").
				Gives(200, api.RecoveredList{}, "The recovered items"),
			core.PostBody("/api/v1/recovered/{id}/adopt", "recovered.adopt", c.postAdopt).
				Doc("adoptRecovered", "Adopt a recovered item. This needs the same approvals as creating it").In("id", "of the item: c-7, k-3, list:NAME or app:NAME").
				Gives(200, api.Recovered{}, "The adopted item"),
			core.PostBody("/api/v1/recovered/{id}/drop", "recovered.drop", c.postDrop).
				Doc("dropRecovered", "Drop a recovered item. This needs the same approvals as a lift", "A correction is lifted, a revoked key becomes valid again, and a list gets its content from the backup.").
				In("id", "of the item: c-7, k-3 or list:NAME").Flag("break_glass", "true: use break-glass, without the required approvals. It raises an alarm, is reviewed, and needs a step-up").Gives(200, api.Recovered{}, "The dropped item").MayWait(),
		},
		Actions: map[string]core.Action{"reinstate": core.TypedAction(c.doReinstate)},
		Bus: map[string]func(bus.Msg){
			order.SubjectForgotten: c.onForgotten,
		},
	}
}

// Package retention erases data whose retention period is over, except what an open
// incident or a legal hold still needs.
package retention

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/records/evidence"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	evidence *evidence.Service
	Erasures *order.Erasures // copies of erasures outside of the data folder
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, evidence *evidence.Service) *Service {
	return &Service{Core: c, casework: casework, evidence: evidence}
}

// Module returns the package's routes, actions and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/retention", "retention.read", c.getRetention).
				Doc("getRetention", "List what will be erased when, what is kept longer and why, and what was erased recently", "This is also the dry run of the plan's retention rules. It lists items without their content, and only those that you may see. Without state, items that have no date are left out.").
				Query("class", "only of this class", "requests", "incidents", "evidence", "prompts", "concerns", "accounts").
				Query("state", "only in this state", "due", "notice", "held", "kept").Number("limit", "largest number of items, default 100", 1, 500).
				Gives(200, api.Retention{}, "The current state"),
			core.Post("/api/v1/retention/holds", "retention.hold", c.postRetentionHold).
				Doc("placeLegalHold", "Place a legal hold. What it covers is not erased while the hold is in force").Takes(api.NewRecordHold{}).
				Gives(201, api.RecordHold{}, "The legal hold"),
			core.Post("/api/v1/retention/holds/{id}/release", "retention.release", c.postRetentionRelease).
				Doc("releaseLegalHold", "Release a legal hold. This may need approvals, by the rules for loosening", "What it covered is kept for another 24 hours.").
				Takes(api.Lift{}).Gives(200, api.RecordHold{}, "The released hold").MayWait(),
			core.Post("/api/v1/retention/clock", "retention.clock", c.postRetentionClock).
				Doc("confirmClock", "Confirm the time after the ledger's time has jumped by more than a day", "Until then nothing is erased. The given time must be within an hour of the control plane's clock and of the ledger's time.").
				Takes(api.NewClockConfirmation{}).Gives(200, api.RetentionClock{}, "The state of the clock"),
			core.Post("/api/v1/personal/{commitment}/erase", "personal.erase", c.postErase).
				Doc("erasePersonal", "Erase a personal value permanently, without changing the ledger", "Personal values are stored outside of the ledger's Merkle tree and identified by commitments. An entry records who erased the value and why; then it is overwritten in the database and its write-ahead log. Earlier exports and backups still contain it.").
				In("commitment", "64 lower-case hex digits, from an entry").Takes(api.Lift{}).Gives(200, api.Erasure{}, "The value is erased"),
		},
		Actions: map[string]core.Action{"erase": core.TypedAction(c.doErase), "release": core.TypedAction(c.doRelease)},
		Jobs:    []core.Job{{Name: "retention", Run: c.keepRetention}, {Name: "erasures", Run: c.finishInterrupted}},
	}
}

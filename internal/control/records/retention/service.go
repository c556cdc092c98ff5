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
				Doc("getRetention", "List upcoming erasures, records that are kept longer, and recent erasures", "Use this as a dry run of the plan's retention rules. It lists the records that you may see, without their content. Records with no erasure date appear only if you filter by state.").
				Query("class", "return only records of this class", "requests", "incidents", "evidence", "prompts", "concerns", "accounts").
				Query("state", "return only records in this state", "due", "notice", "held", "kept").Number("limit", "maximum number of records, 100 by default", 1, 500).
				Gives(200, api.Retention{}, "The retention schedule"),
			core.Post("/api/v1/retention/holds", "retention.hold", c.postRetentionHold).
				Doc("placeLegalHold", "Place a legal hold, which protects records from any deletion while it is active").Takes(api.NewRecordHold{}).
				Gives(201, api.RecordHold{}, "The legal hold"),
			core.Post("/api/v1/retention/holds/{id}/release", "retention.release", c.postRetentionRelease).
				Doc("releaseLegalHold", "Release a legal hold. This needs the same approvals as lifting a correction", "Retention rules wait another 24 hours before they erase the records that the hold protected.").
				Takes(api.Lift{}).Gives(200, api.RecordHold{}, "The released hold").MayWait(),
			core.Post("/api/v1/retention/clock", "retention.clock", c.postRetentionClock).
				Doc("confirmClock", "Confirm the current time after the audit log's time has jumped by more than a day", "Automatic erasure is paused until you confirm. The time must be within an hour of both the control plane's clock and the audit log's time.").
				Takes(api.NewClockConfirmation{}).Gives(200, api.RetentionClock{}, "The state of the clock"),
			core.Post("/api/v1/personal/{commitment}/erase", "personal.erase", c.postErase).
				Doc("erasePersonal", "Permanently erase one item of personal data. The audit log still verifies", "Personal data is stored outside the audit log's entries, which contain only its hash (the commitment). Andon records who erased the data and why, and then overwrites it in the database and the write-ahead log. Earlier exports and backups still contain the data. Data under a legal hold cannot be erased.").
				In("commitment", "hash of the personal data from an audit log entry, as 64 lowercase hex digits").Takes(api.Lift{}).Gives(200, api.Erasure{}, "The data was erased"),
		},
		Actions: map[string]core.Action{"erase": core.TypedAction(c.doErase), "release": core.TypedAction(c.doRelease)},
		Jobs:    []core.Job{{Name: "retention", Run: c.keepRetention}, {Name: "erasures", Run: c.finishInterrupted}},
	}
}

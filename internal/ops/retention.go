package ops

import (
	"net/http"

	"andon/api"
)

// Retention, legal holds and erasure.

var GetRetention = declare[None, api.Retention](Spec{
	Route:   "GET /retention",
	ID:      "getRetention",
	Summary: "List upcoming erasures, records that are kept longer, and recent erasures",
	Details: "Use this as a dry run of the plan's retention rules. It lists the records that you may see, without " +
		"their content. Records with no erasure date appear only if you filter by state.",
	Permission: allow("retention.read", Readers),
	Params: []Param{
		query("class", "return only records of this class", "requests", "incidents", "evidence", "prompts", "concerns", "accounts"),
		query("state", "return only records in this state", "due", "notice", "held", "kept"),
		number("limit", "maximum number of records, 100 by default", 1, 500),
	},
	Returns: "The retention schedule",
})

var PlaceLegalHold = declare[api.NewRecordHold, api.RecordHold](Spec{
	Route:      "POST /retention/holds",
	ID:         "placeLegalHold",
	Summary:    "Place a legal hold, which protects records from any deletion while it is active",
	Permission: allow("retention.hold", Readers),
	Status:     http.StatusCreated,
	Returns:    "The legal hold",
})

var ReleaseLegalHold = declare[api.Lift, api.RecordHold](Spec{
	Route:            "POST /retention/holds/{id}/release",
	ID:               "releaseLegalHold",
	Summary:          "Release a legal hold. This needs the same approvals as lifting a correction",
	Details:          "Retention rules wait another 24 hours before they erase the records that the hold protected.",
	Permission:       allow("retention.release", auditors|commanders),
	Returns:          "The released hold",
	MayNeedApprovals: true,
})

var ConfirmClock = declare[api.NewClockConfirmation, api.RetentionClock](Spec{
	Route:   "POST /retention/clock",
	ID:      "confirmClock",
	Summary: "Confirm the current time after the audit log's time has jumped by more than a day",
	Details: "Automatic erasure is paused until you confirm. The time must be within an hour of both the control " +
		"plane's clock and the audit log's time.",
	Permission: allow("retention.clock", auditors|commanders),
	Returns:    "The state of the clock",
})

var ErasePersonal = declare[api.Lift, api.Erasure](Spec{
	Route:   "POST /personal/{commitment}/erase",
	ID:      "erasePersonal",
	Summary: "Permanently erase one item of personal data. The audit log still verifies",
	Details: "Personal data is stored outside the audit log's entries, which contain only its hash (the commitment). " +
		"Andon records who erased the data and why, and then overwrites it in the database and the write-ahead " +
		"log. Earlier exports and backups still contain the data. Data under a legal hold cannot be erased.",
	Permission: allow("personal.erase", auditors),
	Params: []Param{
		inPath("commitment", "hash of the personal data from an audit log entry, as 64 lowercase hex digits"),
	},
	Returns: "The data was erased",
})

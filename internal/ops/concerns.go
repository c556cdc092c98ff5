package ops

import (
	"net/http"

	"andon/api"
)

// Concerns from staff.

var mayReadConcerns = allow("concern.read", auditors)

var concernID = inPath("id", "ID of the concern, such as k-1")

var RaiseConcern = declare[api.NewConcern, api.ConcernReceipt](Spec{
	Route:   "POST /concerns",
	ID:      "raiseConcern",
	Summary: "Raise a concern, anonymously if you wish",
	Open:    true,
	Command: "concern.raised",
	Status:  http.StatusCreated,
	Returns: "The receipt, which is only shown once",
})

var GetConcernStatus = declare[api.WithReceipt, api.ConcernStatus](Spec{
	Route:   "POST /concerns/status",
	ID:      "concernStatus",
	Summary: "Get the state of your concern by its receipt",
	Open:    true,
})

var ReplyToConcern = declare[api.WithReceipt, api.ConcernStatus](Spec{
	Route:   "POST /concerns/reply",
	ID:      "replyToConcern",
	Summary: "Add a message to your concern by its receipt, reopening the concern if it is closed",
	Open:    true,
	Command: "concern.message",
})

var ListConcerns = declare[None, api.ConcernList](Spec{
	Route:      "GET /concerns",
	ID:         "listConcerns",
	Summary:    "List concerns without their texts, newest first, 100 per page; for auditors",
	Permission: mayReadConcerns,
	Params: []Param{
		query("state", "only in this state", "open", "received", "acknowledged", "looking", "acted_on", "no_action", "referred"),
		query("after", "page cursor: the last ID of the previous page"),
	},
})

var GetConcern = declare[None, api.Concern](Spec{
	Route:      "GET /concerns/{id}",
	ID:         "getConcern",
	Summary:    "Get a concern with its texts; for auditors",
	Permission: mayReadConcerns,
	Params:     []Param{concernID},
})

var MoveConcern = declare[api.ConcernMove, api.Concern](Spec{
	Route:      "POST /concerns/{id}",
	ID:         "moveConcern",
	Summary:    "Change a concern's state, or send its reporter a message",
	Permission: allow("concern.move", auditors),
	Command:    "concern.status",
	Params:     []Param{concernID},
})

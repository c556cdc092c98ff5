package ops

import "andon/api"

// Held requests.

var (
	mayReadHolds   = allow("hold.read", Readers)
	mayDecideHolds = allow("hold.decide", Actors)
)

// NoSteps is the value of ListHolds' parameter steps that reads no session, and so leaves no entry in the audit log.
const NoSteps = "none"

var holdID = inPath("id", "The ID of the held request")

var ListHolds = declare[None, api.HoldList](Spec{
	Route:   "GET /holds",
	ID:      "listHolds",
	Summary: "List requests that a content filter is holding for an operator's decision",
	Details: "A held request waits at its gateway for the filter's hold_for, by default two minutes, and is then " +
		"refused. It is also refused when the filter ends. Its content is not stored, and only operators who may decide it or read transcripts get its text. " +
		"The hold of an agent session that a session filter has paused " +
		"stays in the list for 24 hours longer. Only operators who may decide it get its score, reason and steps, and the audit log records " +
		"that they have read them.",
	Permission: mayReadHolds,
	Params: []Param{
		text("steps", "The paused sessions whose steps and reason to include: the IDs of their holds or filters, separated by commas, or none. By default, all are included", 8<<10),
	},
	Returns: "The requests, longest waiting first",
})

var GetHold = declare[None, api.HoldStatus](Spec{
	Route:      "GET /holds/{id}",
	ID:         "getHold",
	Summary:    "Get the decision on a held request, and whether its gateway has confirmed it",
	Permission: mayReadHolds,
	Params:     []Param{holdID},
	Returns:    "The status of the hold, without the request's content",
})

var ReleaseHold = declare[api.Lift, None](Spec{
	Route:      "POST /holds/{id}/release",
	ID:         "releaseHold",
	Summary:    "Allow a held request to continue",
	Details:    "You must be able to read the request.",
	Permission: mayDecideHolds,
	Params:     []Param{holdID},
	Returns:    "The decision is in the audit log, and is repeated until the gateway confirms it. Get the held request to see whether it has",
})

var RejectHold = declare[api.Lift, None](Spec{
	Route:      "POST /holds/{id}/reject",
	ID:         "rejectHold",
	Summary:    "Reject a held request",
	Details:    "Rejecting a paused agent session also stops it in your name. A session without an ID stays paused instead.",
	Permission: mayDecideHolds,
	Params:     []Param{holdID},
	Returns:    "The decision is in the audit log, and is repeated until the gateway confirms it. Get the held request to see whether it has",
})

package ops

import "andon/api"

// ListLimits shows how much of the budgets and other long limits is used.
var ListLimits = declare[None, api.LimitList](Spec{
	Route:      "GET /limits",
	ID:         "listLimits",
	Summary:    "List the active limits whose window is at least an hour, with their use",
	Permission: mayReadCorrections,
})

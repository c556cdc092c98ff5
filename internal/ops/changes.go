package ops

import (
	"net/http"

	"andon/api"
)

// Recent changes to models and systems.

var ListChanges = declare[None, api.RecentChanges](Spec{
	Route:      "GET /changes",
	ID:         "listChanges",
	Summary:    "List recent deployments and changes to prompts, models, corrections and settings",
	Permission: allow("change.read", Readers),
	Params: []Param{
		query("since", "start of the period, such as 2026-11-20T12:00:00Z or 6h; default: 24 hours ago"),
		query("model", "leave out the changes that are limited to other models"),
		flag("current", "if true, lists only the newest changes to prompts and versions of the last 24 hours, and those that are rolled back; since and model are ignored"),
	},
})

var GetChange = declare[None, api.ChangeDetail](Spec{
	Route:      "GET /changes/{id}",
	ID:         "getChange",
	Summary:    "Show a change, and count who got it",
	Permission: mayExplainRequests,
	Params:     []Param{inPath("id", "ID of the change, or a model for its latest change")},
})

var CreateChange = declare[api.NewChange, api.RecentChange](Spec{
	Route:      "POST /changes",
	ID:         "createChange",
	Summary:    "Record a deployment or another change outside Andon",
	Permission: allow("change.send", Actors|reporters),
	Status:     http.StatusCreated,
	Returns:    "The recorded change",
})

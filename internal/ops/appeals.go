package ops

import (
	"andon/api"
	"andon/internal/domain/recovery/appeal"
)

// Appeals from restricted callers.

var mayReadAppeals = allow("appeal.read", Readers)

var appealID = inPath("id", "ID of the appeal, such as ap-482019375561")

var ListAppeals = declare[None, api.AppealList](Spec{
	Route:      "GET /appeals",
	ID:         "listAppeals",
	Summary:    "List appeals from restricted callers, newest first and without their text",
	Permission: mayReadAppeals,
	Params: []Param{
		query("status", "list only appeals with this status", appeal.Waiting, appeal.Upheld, appeal.Overturned),
		query("correction", "list only appeals against this correction"),
		flag("remedies", "if true, list only successful appeals whose caller is still restricted"),
		query("order", "sort order (default: newest first)", "newest", "oldest"),
		query("after", "the \"after\" value from the previous page"),
		pageSize50,
	},
})

var GetAppealOutcomes = declare[None, api.AppealOutcomes](Spec{
	Route:      "GET /appeals/outcomes",
	ID:         "getAppealOutcomes",
	Summary:    "Count upheld and overturned appeals for each detector and trigger",
	Permission: mayReadAppeals,
	Params: []Param{
		query("since", "count only appeals decided at or after this time, such as 2026-11-20T12:00:00Z (default: all)"),
	},
})

var GetAppeal = declare[None, api.Appeal](Spec{
	Route:      "GET /appeals/{id}",
	ID:         "getAppeal",
	Summary:    "Get an appeal with its text and contact",
	Permission: mayReadAppeals,
	Params:     []Param{appealID},
})

var DecideAppeal = declare[api.AppealDecision, api.Appeal](Spec{
	Route:   "POST /appeals/{id}/decide",
	ID:      "decideAppeal",
	Summary: "Uphold or overturn the restriction that an appeal is about",
	Details: "Deciding an appeal does not change any correction. If you overturn the restriction, the response " +
		"suggests how to restore the caller's access.",
	Permission: allow("appeal.decide", Deciders),
	Params:     []Param{appealID},
})

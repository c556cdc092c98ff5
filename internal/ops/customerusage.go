package ops

import "andon/api"

// GetCustomerUsage is the report on who has used what, and at what cost.
var GetCustomerUsage = declare[None, api.CustomerUsage](Spec{
	Route:   "GET /usage/customers",
	ID:      "getCustomerUsage",
	Summary: "List requests, tokens and spend by organization, API key or model",
	Details: "The control plane keeps totals by hour for two days and by day after that, so the period can be widened to " +
		"whole hours or days.",
	Permission: mayExplainRequests,
	Params: []Param{
		text("model", "only requests for this model, its deployments and its fine-tunes", 10_000),
		text("org", "lists the API keys of this organization instead", 10_000),
		text("month", "a calendar month in UTC, such as 2027-01, instead of since and until", 100),
		text("by", "what the rows are grouped by: org, key or model, or several with commas; default: org", 100),
		query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: 30 days before its end"),
		query("until", "end of the period; default: now"),
	},
})

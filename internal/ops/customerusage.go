package ops

import "andon/api"

// GetCustomerUsage is the look back at who used a model.
var GetCustomerUsage = declare[None, api.CustomerUsage](Spec{
	Route:   "GET /usage/customers",
	ID:      "getCustomerUsage",
	Summary: "List all organizations that used a model",
	Details: "The control plane keeps totals by hour for two days and by day after that, so the period can be widened to " +
		"whole hours or days.",
	Permission: mayExplainRequests,
	Params: []Param{
		text("model", "only requests for this model, its deployments and its fine-tunes", 10_000),
		text("org", "lists the API keys of this organization instead", 10_000),
		query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: 30 days before its end"),
		query("until", "end of the period; default: now"),
	},
})

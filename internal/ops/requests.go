package ops

import (
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/order"
)

// Recorded requests, traffic and related callers.

// MaxCachedSeconds is how long the control plane keeps the gateways' replies about requests.
const MaxCachedSeconds = 60

// NotServed selects the requests that were refused, interrupted or failed.
const NotServed = "not_served"

var (
	mayExplainRequests = allow("request.explain", Readers)
	MaySearchPrompts   = allow("request.search_prompts", Actors|auditors)
)

var (
	requestModelFilter      = text("model", "only requests for this model", 10_000)
	requestOrgFilter        = text("org", "only requests from this organization", 10_000)
	requestAnsweredFilter   = flag("answered", "if true, model matches the model that served the request, including as a fallback or through a fine-tune")
	requestWhoFilter        = text("who", "an API key, an end user (pseudonym or name) or a request ID to filter by. A lookup by name is recorded in the audit log", 10_000)
	requestOutcomeFilter    = query("outcome", "only requests with this outcome; not_served means refused, interrupted or failed", append(slices.Clone(order.Outcomes), NotServed)...)
	requestCorrectionFilter = query("correction", "only requests that this correction affected, or would have affected in shadow mode")
	requestChangeFilter     = query("change", "only requests that a model answered under this change of a system prompt or a version")
	requestVersionFilter    = text("version", "only requests with this version or served_version", 512)
	requestDeclinedFilter   = flag("declined", "if true, only requests that the model declined to answer")
	requestMarkFilter       = text("mark", "only responses with this mark: declined, malformed, truncated, rated_bad for ratings of any name, or rated_bad:NAME", 64)
	requestToolFilter       = text("tool", "only requests that called this tool. A final * matches a prefix, and mcp__SERVER__* matches all calls to that MCP server", 512)
	requestTraceIDFilter    = query("trace_id", "only requests in this distributed trace: 32 hexadecimal digits, or a traceparent header value")
	requestSince            = query("since", "only requests that ended at or after this time, such as 2026-11-20T12:00:00Z")
	requestMaxAge           = number("max_age", "maximum age in seconds of a cached result; by default, gateways are queried for every request", 1, MaxCachedSeconds)
)

var ExplainRequest = declare[None, api.Request](Spec{
	Route:      "GET /requests/{id}",
	ID:         "explainRequest",
	Summary:    "Explain why a request was refused, interrupted or changed",
	Permission: mayExplainRequests,
	Params:     []Param{inPath("id", "request ID, from the andon-request-id response header, or the provider's ID of the response")},
	Returns:    "How the gateways handled the request",
})

var GetTraffic = declare[None, api.Traffic](Spec{
	Route:      "GET /traffic",
	ID:         "getTraffic",
	Summary:    "Count completed requests by model, outcome and time",
	Permission: mayExplainRequests,
	Params: []Param{
		requestModelFilter,
		query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: one hour ago"),
		number("slot", "length of each time slot in seconds: 10 (last hour only) or a multiple of 60; the default depends on the period", 10, 3600),
		number("max_age", "maximum age in seconds of cached counts for the current time slot; default 2", 2, MaxCachedSeconds),
	},
})

var ListUsageSources = declare[None, api.UsageSourceList](Spec{
	Route:   "GET /traffic/sources",
	ID:      "listUsageSources",
	Summary: "Compare the output tokens that model servers and providers have counted with those of the gateways",
	Details: "The sources are those of control.usage_sources. The counts are kept in memory for three hours, and " +
		"begin again after a restart or a failover.",
	Permission: mayExplainRequests,
	Params:     []Param{query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: one hour ago")},
})

var GetPointReport = declare[None, api.GatewayReport](Spec{
	Route:      "GET /points/{name}/report",
	ID:         "getPointReport",
	Summary:    "Summarize a gateway's recorded requests",
	Details:    "Use the report after a trial in observe mode, to see what corrections would have done and what the configuration lacks.",
	Permission: mayExplainRequests,
	Params: []Param{
		gatewayName,
		query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: 24 hours ago"),
	},
})

var requestBudget = number("budget", "seconds for which ClickHouse and each gateway may search their records, newest first; with 0, gateways read only their memory; default: 1, or 5 for ClickHouse if since is set", 0, int(order.MaxSearchBudget/time.Second))

var requestUntil = query("until", "only requests that ended before this time")

var ListRequests = declare[None, api.RequestList](Spec{
	Route:   "GET /requests",
	ID:      "listRequests",
	Summary: "List completed requests and their callers",
	Details: "Gateways keep metadata about recent requests, with pseudonyms for users and without prompts or " +
		"responses. ClickHouse keeps it for longer, if it is configured. " +
		"A search goes back as far as `budget` allows. In the response, `since` and `missing` say what it covers.",
	Permission: mayExplainRequests,
	Params: []Param{
		requestModelFilter,
		requestOrgFilter,
		requestAnsweredFilter,
		requestWhoFilter,
		requestOutcomeFilter,
		requestCorrectionFilter,
		requestChangeFilter,
		requestVersionFilter,
		requestDeclinedFilter,
		requestMarkFilter,
		requestToolFilter,
		requestTraceIDFilter,
		requestSince,
		flag("brief", "if true, omits the summary of callers unless who is set"),
		requestMaxAge,
		requestBudget,
		requestUntil,
		query("order", "sort order; default: newest first", "newest", "oldest"),
		query("after", "page cursor, from the next field of the previous page"),
		pageSize50,
		query("like", "instead of requests, list the callers that have something in common with a request (r-…), a signal (g-… or s-…), a case (t-…), an incident (i-…), a correction (c-…), an API key (k-…) or a user's pseudonym (~…). It takes by, common, common_text, incident, org, limit (default 100) and since (default 7d; also a duration)"),
		query("by", "with like: the kinds of traits to compare, separated by commas: filter, prompt, tools, network, account, use; default: all"),
		flag("common", "with like, true: include callers who share only widespread traits"),
		flag("common_text", "with like, true: include callers whose prompts share only text that is common for the API key"),
		query("incident", "with like: ID of the open incident that the search belongs to"),
		query("format", "jsonl: export every matching request, including those on disk, as JSON Lines. The audit log records the export. Each Andon-Missing header names a gap; if more gaps appear, a last line lists them as missing and the connection is cut. With the request header Andon-Progress: true, lines with the field progress say how far the export is", "json", "jsonl"),
	},
})

var GetUsage = declare[None, api.Usage](Spec{
	Route:      "GET /usage",
	ID:         "getUsage",
	Summary:    "Add up the requests, errors, tokens, cost and latency of completed requests",
	Details:    "The figures come from the requests that gateways have recorded. In the response, `since` and `missing` say what they cover.",
	Permission: mayExplainRequests,
	Params: []Param{
		requestModelFilter,
		requestOrgFilter,
		requestAnsweredFilter,
		requestWhoFilter,
		requestOutcomeFilter,
		requestCorrectionFilter,
		requestChangeFilter,
		requestVersionFilter,
		requestDeclinedFilter,
		requestMarkFilter,
		requestToolFilter,
		requestTraceIDFilter,
		requestSince,
		requestUntil,
		query("by", "return separate rows for each organization, API key or requested model", "org", "key", "model"),
		number("slot", "return separate rows for time slots of this many seconds; since is then rounded down to a slot, and defaults to one hour ago", 10, 86400),
		requestMaxAge,
		requestBudget,
	},
})

var FindRelatedCallers = declare[api.Like, api.RequestList](Spec{
	Route:      "POST /requests/like",
	ID:         "findRelatedCallers",
	Summary:    "List the callers that have something in common with a request, a signal, an incident or a text",
	Details:    "A search that compares prompts is recorded in the audit log, without the text.",
	Permission: mayExplainRequests,
	ReadOnly:   true,
	Returns:    "The related callers, most similar first, without their requests",
})

var ListRelatedCallers = declare[api.NewLikeList, api.LikeLists](Spec{
	Route:      "POST /requests/like/list",
	ID:         "listRelatedCallers",
	Summary:    "Save all related callers as a named list",
	Details:    "Users are listed by pseudonym. The list restricts no caller until a correction names it.",
	Permission: MayEditLists,
	Status:     http.StatusCreated,
	Returns:    "The new lists",
})

var UnmaskUser = declare[api.NewUnmasking, api.Unmasking](Spec{
	Route:   "POST /users/unmask",
	ID:      "unmaskUser",
	Summary: "Reveal the user name behind a pseudonym, subject to the approval rules for unmask",
	Details: "If approval is required, send the request again after it is given. The audit log records the pseudonym " +
		"and the reason, but not the name. You can see the name for 24 hours.",
	Permission:       allow("user.unmask", Overseers),
	Returns:          "The name",
	MayNeedApprovals: true,
})

var EraseUser = declare[api.NewUserErasure, api.UserErasure](Spec{
	Route:            "POST /users/erase",
	ID:               "eraseUser",
	Summary:          "Erase an end user's name, traits, prompt fingerprints and transcripts on all gateways, subject to the approval rules for unmask",
	Permission:       allow("user.erase", Overseers),
	Returns:          "Gateways erase the data within seconds, or when they reconnect",
	MayNeedApprovals: true,
})

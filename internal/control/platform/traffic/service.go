// Package traffic tells operators what became of requests: it lists them, with who made them, and
// counts them over time. Gateways record both. The package asks them when an operator wants to
// know, merges their answers, and says which gateways are missing. It stores nothing, except the
// latest counts for two seconds, and counts and lists for as long as max_age allows.
package traffic

import (
	"slices"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet  *fleet.Service
	recent cache[order.TrafficAsk, api.Traffic]
	listed cache[string, api.RequestList] // by the query; without the corrections, which depend on the reader
	summed cache[string, Usage]           // by the question to the gateways
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service) *Service { return &Service{Core: c, fleet: fleet} }

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.Get("/api/v1/traffic", "request.explain", c.getTraffic).
			Doc("getTraffic", "Count completed requests by model, outcome and time").
			With(text("model", "only requests for this model")).
			Query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: one hour ago").
			Number("slot", "length of each time slot in seconds: 10 (last hour only) or a multiple of 60; the default depends on the period", 10, 3600).
			Number("max_age", "maximum age in seconds of cached counts for the current time slot; default 2", 2, int(keptLongest.Seconds())).
			Gives(200, api.Traffic{}),
		core.Get("/api/v1/points/{name}/report", "request.explain", c.getReport).
			Doc("getPointReport", "Summarize a gateway's recorded requests", "Use the report after a trial in observe mode, to see what corrections would have done and what the configuration lacks.").
			In("name", "name of the gateway").Query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: 24 hours ago").
			Gives(200, api.GatewayReport{}),
	}}
}

// RequestsRoute describes the list of requests. Package related serves it, since it records
// look-ups by name.
func RequestsRoute(serve func(*core.Call) error) core.Route {
	return withFilters(core.Get("/api/v1/requests", "request.explain", serve)).
		Doc("listRequests", "List completed requests and their callers", "Gateways keep metadata about recent requests, with pseudonyms for users and without prompts or responses. Without `since`, all recorded requests are included.").
		Flag("brief", "if true, omits the summary of callers unless who is set").
		Number("max_age", "maximum age in seconds of a cached result; by default, gateways are queried for every request", 1, int(keptLongest.Seconds())).
		Query("until", "only requests that ended before this time").
		Query("order", "sort order; default: newest first", "newest", "oldest").
		Query("after", "page cursor, from the next field of the previous page").Number("limit", "page size, default 50", 1, order.MaxRecordedRequests-1).
		Gives(200, api.RequestList{})
}

// UsageRoute describes the sums of requests. Package related serves it, as it does RequestsRoute.
func UsageRoute(serve func(*core.Call) error) core.Route {
	return withFilters(core.Get("/api/v1/usage", "request.explain", serve)).
		Doc("getUsage", "Add up the requests, errors, tokens, cost and latency of completed requests", "The figures come from the requests that gateways have recorded. In the response, `since` and `missing` say what they cover.").
		Query("by", "return separate rows for each organization, API key or requested model", "org", "key", "model").
		Number("slot", "return separate rows for time slots of this many seconds; since is then rounded down to a slot, and defaults to one hour ago", 10, 86400).
		Number("max_age", "maximum age in seconds of a cached result; by default, gateways are queried for every request", 1, int(keptLongest.Seconds())).
		Gives(200, api.Usage{})
}

// withFilters adds the parameters that select recorded requests.
func withFilters(route core.Route) core.Route {
	return route.With(text("model", "only requests for this model")).With(text("org", "only requests from this organization")).
		Flag("answered", "if true, model matches the model that served the request, including as a fallback or through a fine-tune").
		With(text("who", "an API key, an end user (pseudonym or name) or a request ID to filter by. A lookup by name is recorded in the audit log")).
		Query("outcome", "only requests with this outcome; not_served means refused, interrupted or failed", append(slices.Clone(order.Outcomes), notServed)...).
		Query("correction", "only requests that this correction affected, or would have affected in shadow mode").
		Query("trace_id", "only requests in this distributed trace: 32 hexadecimal digits, or a traceparent header value").
		Query("since", "only requests that ended at or after this time, such as 2026-11-20T12:00:00Z")
}

// text is a query parameter that is compared with names of others: they can have any characters.
func text(name, says string) openapi.Param {
	return openapi.Param{Name: name, In: "query", Text: says, Max: 10_000}
}

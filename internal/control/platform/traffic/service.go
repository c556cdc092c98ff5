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
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service) *Service { return &Service{Core: c, fleet: fleet} }

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.Get("/api/v1/traffic", "request.explain", c.getTraffic).
			Doc("getTraffic", "Count the requests that have ended, by model, outcome and time").
			With(text("model", "only those that called this model")).
			Query("since", "the beginning, such as 2026-11-20T12:00:00Z; default: an hour ago").
			Number("slot", "length of a slot in seconds: 10 (for the last hour) or a multiple of 60; default: by the length of the period", 10, 3600).
			Number("max_age", "how many seconds old the counts of the last slot, which is not over, may be; default 2", 2, int(keptLongest.Seconds())).
			Gives(200, api.Traffic{}),
	}}
}

// RequestsRoute describes the list of requests. Package related serves it, since it records
// look-ups by name.
func RequestsRoute(serve func(*core.Call) error) core.Route {
	return core.Get("/api/v1/requests", "request.explain", serve).
		Doc("listRequests", "List requests that have ended, and who made them", "Gateways keep the facts of their latest requests, under pseudonyms and without prompts and answers. Without `since`, the answer has all of them.").
		With(text("model", "only those that called this model")).With(text("org", "only of this organisation")).
		Flag("answered", "true: model is the one that answered, also as a fallback or through a fine-tune").
		With(text("who", "only of this key or end user, by pseudonym or name; or the request with this id. A look-up by name is recorded in the ledger")).
		Query("outcome", "only those that ended in this way; not_served means refused, cut or failed", append(slices.Clone(order.Outcomes), notServed)...).
		Query("correction", "only those that this correction affected, or would have in shadow mode").
		Query("trace_id", "only those of this distributed trace: 32 hexadecimal digits, or the value of a traceparent header").
		Query("since", "only those that ended at or after this time, such as 2026-11-20T12:00:00Z").
		Flag("brief", "true: without the callers, unless who is given").
		Number("max_age", "how many seconds old the list may be, so that pages which ask again and again share it; default: gateways are asked now", 1, int(keptLongest.Seconds())).
		Query("order", "default: newest first", "newest", "oldest").
		Query("after", "the next of the previous page").Number("limit", "page size, default 50", 1, order.MaxRecordedRequests-1).
		Gives(200, api.RequestList{})
}

// text is a query parameter that is compared with names of others: they can have any characters.
func text(name, says string) openapi.Param {
	return openapi.Param{Name: name, In: "query", Text: says, Max: 10_000}
}

package gateway

import (
	"slices"

	"andon/correction"
)

// listBuckets returns the buckets in which a limit counts the request. After a failover, a limit per model also
// counts it for the models that it has left.
func (x *exchange) listBuckets(r *correction.Rule, q *correction.Request) (all []bucket) {
	kept := x.call.kept
	if len(kept) == 0 || r.Correction.Params.Per != "model" {
		return x.g.bucketsOf(r, q)
	}
	now, _ := x.g.clock.Span()
	for _, counted := range kept.ListCounted(x.g.current.Load().Policy, q, now, r) {
		for _, b := range x.g.bucketsOf(r, &counted) {
			if !slices.Contains(all, b) {
				all = append(all, b)
			}
		}
	}
	return all
}

// beforeFailover returns a call with the model that it had before its first failover, or the call itself if it had
// none. Sessions are named by their model or provider, and a failover must not begin a new one.
func (x *exchange) beforeFailover(c *call) *call {
	if x.place.failed == nil {
		return c
	}
	return &call{req: c.req, model: x.place.failed}
}

package gateway

import (
	"cmp"
	"net/http"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/identity"
	"andon/internal/wire"
)

// codeOverloaded is the error code of a request for which the budget for buffered bytes has no room.
const codeOverloaded = explain.CodeOverloaded

// overloaded returns the error for a request beyond the budget.
func overloaded() *wire.Problem {
	return &wire.Problem{Status: http.StatusServiceUnavailable, Code: codeOverloaded, Title: "Gateway overloaded", Retry: true, RetryAfter: time.Second,
		Detail: "The gateway has no memory left for this request, because it is handling too much data at once. Send the request again shortly."}
}

// openClaim returns an empty claim on the budget. A caller who is nil or has no name is known by its address.
func (g *Gateway) openClaim(r *http.Request, caller *identity.Caller) budget.Claim {
	if caller != nil && cmp.Or(caller.Org, caller.Key) != "" { // Several organizations can share a token's client.
		return g.budget.Open(caller.Org + "\x00" + caller.Key)
	}
	if caller != nil && caller.User != "" {
		return g.budget.Open(caller.User)
	}
	address := g.proxies.FindCallerAddress(r).As16()
	return g.budget.Open(string(address[:]))
}

// growClaim adds n bytes to the request's claim. It reports false if the budget has no room after a brief wait, or if
// the call is ended meanwhile.
func (x *exchange) growClaim(n int) bool {
	if x.claim.TryGrow(n) {
		return true
	}
	ctx, stop := x.call.wait(x.r.Context())
	defer stop()
	return x.claim.Grow(ctx, n)
}

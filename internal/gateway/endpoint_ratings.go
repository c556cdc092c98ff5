package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/monitoring/rating"
	"andon/internal/gateway/ratings"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
	"andon/signaltype"
)

// serveRatings identifies the caller of a request to ratings.Path, and answers it.
func (x *exchange) serveRatings(c *call, rl *ruleset.Ruleset) *wire.Problem {
	g := x.g
	x.wr = wires.Guess(ratings.Path, x.r.Header.Get)
	if rl == nil {
		return g.noPolicy()
	}
	now, _ := g.clock.Span()
	caller, p := g.identify(x.r, rl, now, &x.secret)
	if p != nil {
		return p
	}
	c.caller = caller
	g.describeCaller(&c.req, x, caller)
	from := ratings.Caller{Org: caller.Org, Key: caller.Key, User: caller.User}
	isBlocked := isCallerBlocked(rl, &c.req, now)
	p = g.ratings.Serve(x.w, x.r, from, func(r rating.Rating) bool {
		signal := order.GatewaySignal{Type: signaltype.ResponseRated, Source: "ratings", Org: from.Org, Key: from.Key, Data: r.Data()}
		return isBlocked || g.observed.AddRating(from.User, signal)
	})
	if p == nil {
		x.outcome.end(resultOK)
	}
	return p
}

// isCallerBlocked reports whether a block covers a caller, whatever the model.
func isCallerBlocked(rl *ruleset.Ruleset, q *correction.Request, now correction.Span) bool {
	var verdict correction.Verdict
	rl.Policy.Decide(q, now, &verdict)
	return slices.ContainsFunc(verdict.Refused, func(r *correction.Rule) bool { return r.Correction.Action() == correction.ActionBlock })
}

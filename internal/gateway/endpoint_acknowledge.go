package gateway

import (
	"andon/internal/gateway/acknowledge"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// serveAcknowledgements identifies the caller of a request to acknowledge.Path, and answers it.
func (x *exchange) serveAcknowledgements(c *call, rl *ruleset.Ruleset) *wire.Problem {
	g := x.g
	x.wr = wires.Guess(acknowledge.Path, x.r.Header.Get)
	if rl == nil {
		return x.g.noPolicy()
	}
	now, _ := g.clock.Span()
	caller, p := g.identify(x.r, rl, now, &x.secret)
	if p != nil {
		return p
	}
	c.caller = caller
	x.env.Reset()
	g.describe(&c.req, x, caller)
	p = g.acknowledgements.Serve(x.w, x.r, &acknowledge.Call{ID: x.id, Request: &c.req, Policy: rl.Policy, Models: x.catalog.Models, Now: now})
	if p == nil {
		x.outcome.end(resultOK)
	}
	return p
}

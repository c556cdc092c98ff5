package gateway

import (
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/snapshot"
	"andon/order"
)

// view shows a running gateway to the packages that work beside its requests. Each of them declares the methods that
// it needs. None of the methods changes anything.
type view struct{ g *Gateway }

func (v view) Catalog() *catalog.Catalog { return v.g.catalog() }
func (v view) Ruleset() *ruleset.Ruleset { return v.g.current.Load() }
func (v view) Channel() effect.Channel   { return v.g.mostCapableChannel() }

func (v view) Endpoints() (mode string, endpoints []order.Endpoint) { return enforcer(v).Endpoints() }

// CountRunning implements snapshot.Gateway.
func (v view) CountRunning() snapshot.Flight {
	flight := snapshot.NewFlight(v.g.catalog())
	now := time.Now()
	v.g.live.all(func(c *call) { c.countIn(flight, now) })
	return flight
}

// VisitForbidden implements preview.Gateway. It asks the same questions about a call as sweeper.forbids.
func (v view) VisitForbidden(rl *ruleset.Ruleset, now correction.Span, visit func(*correction.Request)) {
	var request correction.Request
	var verdict correction.Verdict
	var trial effect.Trial
	v.g.live.all(func(c *call) {
		c.decideRunning(rl, now, &request, &verdict)
		isAllowed := verdict.Allowed() && effect.UnmetPin(&verdict, c.model.Version) == nil &&
			c.decideOthers(rl, now, true, nil) == nil && c.refusedAsAsked(rl.Policy, now, &trial) == nil
		if !isAllowed {
			visit(&request)
		}
	})
}

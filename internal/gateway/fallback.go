package gateway

import (
	"slices"
	"sync/atomic"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/wire"
)

// slots limits how many calls a model serves as a fallback, so that the traffic of a stopped
// model does not overload it.
type slots struct {
	limit int64
	taken *atomic.Int64 // shared with the same model of later catalogs
}

// take takes a slot and reports whether there was one. A nil slots has no limit.
func (s *slots) take() bool {
	if s == nil {
		return true
	}
	if s.taken.Add(1) > s.limit {
		s.taken.Add(-1)
		return false
	}
	return true
}

func (s *slots) free() {
	if s != nil {
		s.taken.Add(-1)
	}
}

// api returns the API that the caller uses, or "" if the endpoint does not see it.
func (c *call) api() string {
	if !c.can.Inspect {
		return ""
	}
	return c.wire.Name()
}

// newRoute starts the call's route at the model that it asked for.
func (c *call) newRoute() effect.Route {
	limits := c.channel().Constraints()
	limits.API = c.api()
	limits.Servers = c.route.Servers
	limits.KeepModel = !c.canReroute()
	limits.KeepVersion = limits.KeepVersion || c.route.Op == wire.OpEmbed
	limits.KeepUpstream = limits.KeepUpstream || len(c.others) > 0
	return effect.NewRoute(c.asked.facts(), limits)
}

// offered returns the model that a refusal or a cut names to the caller: the fallback that would serve this call
// if the caller asked for it. It returns "" if there is none. t may be nil.
func (c *call) offered(why *reason, now correction.Span, t *effect.Trial) string {
	if c.model == nil || why.alone || why.ruleset == nil || !substitutes(c.route) {
		return ""
	}
	next := c.model.fallbackFor(why.refused...)
	if next == "" {
		return ""
	}
	world := effect.World{Policy: why.ruleset.policy, Models: c.model.catalog.evaluated, Now: now}
	route := effect.NewRoute(c.model.facts(), effect.Constraints{API: c.api(), KeepFormat: c.channel().OwnFormat, Servers: c.route.Servers})
	if t == nil {
		t = new(effect.Trial)
	}
	t.Request = c.req
	t.Request.Live = false
	if !route.FallBack(world.Models, next) || !world.Serves(&route, t) {
		return ""
	}
	return route.Model.Name
}

// refusedAsAsked returns the rules that end a call which a fallback serves, because they refuse it on the way from
// the model that it asked for. It returns nil if there are none. A correction that lets running calls go on does
// so here too.
func (c *call) refusedAsAsked(policy *correction.Policy, now correction.Span, t *effect.Trial) []*correction.Rule {
	if c.asked == nil || c.model.same(c.asked) {
		return nil
	}
	world, serving := effect.World{Policy: policy, Models: c.asked.catalog.evaluated, Now: now}, c.model.facts()
	var last effect.Step
	for _, live := range [...]bool{false, true} {
		route, arrived := c.newRoute(), false
		t.Request = c.req
		t.Request.Live = live
		last = world.Resolve(&route, t, func(effect.Step) { arrived = arrived || route.Model.Same(&serving) })
		if arrived || last.Kind == effect.Serve {
			return nil
		}
	}
	return slices.Clone(last.Refused)
}

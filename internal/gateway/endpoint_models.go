package gateway

import (
	"slices"

	"andon/internal/domain/effect"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
)

// list answers a model listing with the models that this gateway serves the caller on this API.
func (x *exchange) list(c *call, rl *ruleset.Ruleset) *wire.Problem {
	g := x.g
	x.env.Reset()
	g.describe(&c.req, x, c.caller)
	if why := x.shutOut(c, rl); why != nil && slicesx.Count(why.refused, isQuiet) < len(why.refused) {
		x.refuse(c, why)
		return nil
	}
	now, _ := g.clock.Span()
	world, t := effect.World{Policy: rl.Policy, Models: x.catalog.Evaluated, Now: now}, effect.Trial{Request: c.req}
	limits := c.channel().Constraints()
	limits.API = x.wr.Name()
	limits.Servers = x.rt.Servers
	var names []string
	asked := x.catalog.Resolve(x.rt.Model)
	for _, m := range x.catalog.Models {
		if !x.reaches(m) || x.rt.Op == wire.OpGetModel && (asked == nil || asked.Name != m.Name) {
			continue
		}
		if x.rt.Op == wire.OpGetModel {
			m = asked // The name may be that of a version.
		}
		m.Describe(&c.req)
		if isListed(&world, effect.NewRoute(m.Facts(), limits), &t) {
			names = append(names, m.Name)
		}
	}
	if x.rt.Op == wire.OpGetModel && len(names) == 0 {
		return unknownModel(x.rt.Model)
	}
	x.head = x.wr.AppendModels(x.head[:0], x.rt, names)
	x.w.Header()["Content-Type"] = contentJSON
	x.w.Write(x.head)
	x.outcome.end(resultOK)
	return nil
}

// isListed reports whether a model would serve the trial's request if no correction were quiet.
func isListed(world *effect.World, start effect.Route, t *effect.Trial) bool {
	for {
		var quiet []string
		route := start
		last := world.Resolve(&route, t, func(step effect.Step) { quiet = append(quiet, listQuietIDs(step.Refused)...) })
		if len(quiet) == 0 {
			return last.Kind == effect.Serve
		}
		t.Request.Excepted = slices.Concat(t.Request.Excepted, quiet)
	}
}

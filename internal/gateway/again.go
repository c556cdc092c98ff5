package gateway

import (
	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
)

// A caller whose answer is ended in the middle is told whether the same call would be served
// now: by the version that a pin requires, without the tool that was switched off, or by the
// fallback.

// ended describes for the caller why its answer was ended.
func (g *Gateway) ended(c *call, why *reason) *wire.Problem {
	now, mono := g.clock.Span()
	return g.ending(c, why, g.serves(c, why, now, g.lease.Over(mono), new(trial)))
}

// ending is ended where it is already known whether the same call would be served now.
func (g *Gateway) ending(c *call, why *reason, again bool) *wire.Problem {
	p := g.problem(c, why)
	if again {
		p.Retry, p.RetryAfter = true, 0
		if len(why.refused) > 0 && why.refused[0].Correction.Params.Pin != "" {
			p.Detail = "This answer was ended because it came from another version of the model, which is held at version " + why.refused[0].Correction.Params.Pin + " for now."
		}
	}
	return p
}

// trial is the memory for one decision by serves. It can be reused.
type trial struct {
	req     correction.Request
	verdict correction.Verdict
}

// serves reports whether a call that a sweep has ended would be served if it came in now. It
// is false if the reason is not in the request, such as a match in the answer or a used-up
// session: those may or may not occur again.
func (g *Gateway) serves(c *call, why *reason, now correction.Span, stale bool, t *trial) bool {
	if !why.swept || c.asked == nil {
		return false
	}
	q, v, m := &t.req, &t.verdict, c.asked
	*q = c.req
	q.Live = false
	for range 2 * maxHops {
		m.describe(q)
		why.ruleset.policy.Decide(q, now, v)
		next := ""
		switch {
		case !v.Allowed():
			next = v.Fallback(m.Fallback)
		case len(v.Pins) > 0 && m.Version != v.Pins[0].Correction.Params.Pin:
			if p := m.pinned(v.Pins[0].Correction.Params.Pin); p != nil && c.route.Op != wire.OpEmbed {
				m = p
				continue
			}
			next = fallbackOf(v.Pins[0])
		case stale && m.OnStale == settings.UseFallback:
			next = m.Fallback
		case stale && m.OnStale != settings.Hold:
			return false
		default:
			return len(c.others) == 0 || c.decideOthers(why.ruleset, now, false, nil) == nil
		}
		f := c.asked.catalog.models[next]
		if f == nil || f.Name == m.Name || !c.canReroute() || !f.serves(c.wire.Name()) || len(c.others) > 0 && f.Upstream != c.asked.Upstream {
			return false
		}
		m = f
	}
	return false
}

package fleet

import (
	"cmp"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/order"
)

// keepEndedHits keeps what a gateway has last reported of corrections that have ended, if its new
// heartbeat no longer has them. The caller holds mu.
func (c *Service) keepEndedHits(s *state.State, p *Point, b *order.Beat) {
	for id, h := range p.hits {
		if h.Calls > 0 && b.Hits[id].Calls == 0 {
			c.matched[id] = true
		}
		if _, still := b.Hits[id]; still {
			continue
		}
		if r := s.Correction(id); r != nil && r.EndRecorded() {
			c.endedHits[id] = p.addHits(c.endedHits[id], r)
		}
	}
	state.LimitEnded(s, c.matched)
	state.LimitEnded(s, c.endedHits)
}

// HasMatched reports whether a gateway has reported a request that a correction matched, since the control
// plane started. The caller holds mu.
func (c *Service) HasMatched(id string) bool {
	for _, p := range c.Points {
		if p.hits[id].Calls > 0 {
			return true
		}
	}
	return c.matched[id]
}

// splitHits returns the gateway's counts for a correction. A gateway in observe mode has served the requests that
// it counted, so they are hits only of a correction in shadow mode.
func (p *Point) splitHits(r *state.Record) (h order.Hits, observed int64) {
	if h = p.hits[r.ID]; p.hitsServed && r.Mode != correction.Shadow {
		return order.Hits{}, h.Calls
	}
	return h, 0
}

// addHits returns a sum with the counts of one more gateway, which counts since it started.
func (p *Point) addHits(sum api.Hits, r *state.Record) api.Hits {
	h, observed := p.splitHits(r)
	sum.Observed += observed
	sum.Reviews = sum.Reviews.Plus(p.hits[r.ID].Reviews)
	sum.Calls, sum.Users = sum.Calls+h.Calls, sum.Users+h.Users
	if len(h.Rules) > 0 {
		rules := *cmp.Or(sum.Rules, new(order.RuleCounts))
		sum.Rules = new(rules.Plus(h.Rules...))
	}
	sum.Last = timex.Later(sum.Last, h.Last)
	sum.Since = timex.Later(sum.Since, p.started)
	return sum
}

// markPartial says whether counts may lack earlier calls, and since when they lack none. A gateway forgets
// them when it restarts, and when a correction ends, which a restore can undo.
func markPartial(s *state.State, r *state.Record, h *api.Hits) {
	h.Partial = h.Since.After(r.Created())
	from := func(at time.Time) {
		if h.Partial = true; at.After(h.Since) {
			h.Since = at
		}
	}
	if backup := s.Restored.Reserved; backup.After(r.Created()) {
		from(backup)
	}
	for _, change := range r.History {
		if change.Action == "recovered" || change.Action == "restored" {
			from(change.At)
		}
	}
}

// hitsOfEnded is hitsOf for a correction that has ended. The counts are not stored, so it returns nil
// for one that ended before the control plane started, or long ago. The caller holds mu.
func (c *Service) hitsOfEnded(s *state.State, r *state.Record) *api.Hits {
	if r.Changed.Before(c.Started) || s.IsForgotten(r) {
		return nil
	}
	sum, counted := c.endedHits[r.ID]
	for _, p := range c.Points {
		if !p.started.IsZero() && !p.started.After(r.Changed) {
			sum, counted = p.addHits(sum, r), true
		}
	}
	if !counted {
		return nil
	}
	return &sum
}

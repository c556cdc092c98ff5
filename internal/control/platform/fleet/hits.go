package fleet

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/order"
)

// minuteCurrent is how long after a heartbeat its counts of the last minute are shown.
const minuteCurrent = 30 * time.Second

// HasMatched reports whether any gateway has reported a request that a correction matched. The caller holds mu.
func (c *Service) HasMatched(id string) bool { return !c.hits.Totals[id].First.IsZero() }

// HasActed reports whether a gateway, or another one of its group, has refused, limited or changed a real request
// because of a correction. The caller holds mu.
func (c *Service) HasActed(p *registry.Point, r *state.Record) bool {
	return findHits(p, r).Calls > 0 || len(c.listGroupProofs(p, r)) > 0
}

// listGroupProofs returns the types of the endpoints at which a correction has acted in a gateway's group.
func (c *Service) listGroupProofs(p *registry.Point, r *state.Record) (endpoints []string) {
	for _, proof := range c.hits.Totals[r.ID].Proofs {
		if proof.Group == p.Group {
			endpoints = append(endpoints, proof.Endpoint)
		}
	}
	return endpoints
}

// findHits returns what the gateway's process has counted for a correction. A gateway in observe mode has served the
// requests that it counted, so they are hits only of a correction in shadow mode.
func findHits(p *registry.Point, r *state.Record) order.Hits {
	if p.Observes && r.Mode != correction.Shadow {
		return order.Hits{}
	}
	return p.Hits[r.ID]
}

// countShadowed returns how many requests a correction in shadow mode would have affected.
func (c *Service) countShadowed(r *state.Record) int64 {
	total := c.hits.Totals[r.ID]
	return total.Enforced.Calls + total.Observed.Calls
}

// viewHits returns what present and former gateways have counted for a correction, or nil if that is not known. The
// caller holds mu.
func (c *Service) viewHits(s *state.State, r *state.Record) *api.Hits {
	total, isCounted := c.hits.Totals[r.ID]
	var since time.Time
	for _, p := range c.registry.Points {
		since = timex.Later(since, p.Started())
	}
	if !isCounted && since.IsZero() || s.IsForgotten(r) || r.EndRecorded() && r.Changed.Before(c.hits.Began) {
		return nil
	}
	if since.IsZero() || since.After(c.hits.Began) { // The book has the counts of the gateways before these.
		since = c.hits.Began
	}
	counts := total.Enforced
	v := &api.Hits{Observed: total.Observed.Calls, Reviews: total.Reviews, Since: timex.Later(since, total.LostAt)}
	if r.Mode == correction.Shadow {
		counts = counts.Plus(total.Observed)
		v.Observed = 0
	}
	v.Calls = counts.Calls
	v.Checked = total.Enforced.Checked
	v.Unchecked = total.Enforced.Unchecked + total.Observed.Unchecked
	v.Users = counts.Users
	v.Last = counts.Last
	if len(counts.Rules) > 0 {
		v.Rules = &counts.Rules
	}
	markPartial(s, r, v)
	v.Carried = total.IsCarried || v.Partial && v.Calls > 0 && total.First.Before(v.Since)
	if !r.EndRecorded() {
		c.addLastMinute(r, v)
	}
	return v
}

// addLastMinute adds the requests of the last minute, and how many gateways have not reported them.
func (c *Service) addLastMinute(r *state.Record, v *api.Hits) {
	lately := c.Cfg.Now().Add(-minuteCurrent)
	calls := c.estimateDepartedHits(r)
	for _, p := range c.registry.Points {
		hits := findHits(p, r)
		switch {
		case p.Started().IsZero(), !p.Seen.After(lately), hits.LastMinute == nil && hits.Calls > 0:
			v.Unheard++
		case hits.LastMinute != nil:
			calls += *hits.LastMinute
		}
	}
	if v.Unheard < len(c.registry.Points) {
		v.LastMinute = &calls
	}
}

// estimateDepartedHits returns a correction's requests of the last minute at gateways that have since left or restarted.
func (c *Service) estimateDepartedHits(r *state.Record) (calls int64) {
	now := c.Cfg.Now()
	for i := range c.hits.Processes {
		process := &c.hits.Processes[i]
		if process.FinalMinute == nil || process.WasObserving && r.Mode != correction.Shadow {
			continue
		}
		listed := c.registry.Points[process.Gateway]
		if listed == nil || listed.Boot() != process.Boot {
			calls += process.EstimateLastMinute(r.ID, now)
		}
	}
	return calls
}

// markPartial says whether counts may lack earlier calls, and since when they lack none. A restored backup
// lacks the later counts, and nothing is counted between the end of a correction and a revert.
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

// HasActedLately reports whether a correction has acted on a request in the last minute. The caller holds mu.
func (c *Service) HasActedLately(s *state.State, r *state.Record) bool {
	hits := c.viewHits(s, r)
	return hits != nil && c.Cfg.Now().Sub(hits.Last) < time.Minute
}

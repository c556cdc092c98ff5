package fleet

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/wires"
	"andon/order"
)

// Abilities returns what decides how much a gateway can enforce now. The caller holds mu.
func (c *Service) Abilities(s *state.State, p *registry.Point) effect.Gateway {
	g := effect.Gateway{Name: p.Gateway, Observes: p.Observes, Endpoints: p.Endpoints, Models: p.Names(), Escaped: p.Escaped}
	if check := c.findLastCheck(s, p); check != nil {
		g.Disproved = effect.Disprove(check.Level)
	}
	return g
}

// findGap returns what a gateway cannot enforce of a correction. Every gateway can enforce its end.
func findGap(g *effect.Gateway, r *state.Record) effect.Gap {
	if r == nil || r.EndRecorded() {
		return effect.Gap{}
	}
	return g.FindGap(&r.Correction)
}

// markLimited makes an effect say that the gateway has a correction but cannot enforce it as it is written.
func markLimited(e *api.PointEffect, gap effect.Gap) {
	e.State, e.Missing, e.Gap = registry.PointLimited, gap.Missing, gap.Text
	if gap.LetsThrough { // There is no time at which it took full effect.
		e.EnforcingAt, e.After, e.AfterMS = time.Time{}, 0, 0
	}
}

// ListGaps returns how each gateway would depart from a correction. The caller holds mu.
func (c *Service) ListGaps(s *state.State, cor *correction.Correction) (gaps []effect.Gap) {
	for _, p := range c.registry.Ordered() {
		if gap := new(c.Abilities(s, p)).FindGap(cor); gap.Missing != nil {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// Gaps returns a sentence about each gateway that would let something through that a correction forbids. The caller
// holds mu.
func (c *Service) Gaps(s *state.State, cor *correction.Correction) (texts []string) {
	for _, gap := range c.ListGaps(s, cor) {
		if gap.LetsThrough {
			texts = append(texts, gap.Text)
		}
	}
	return texts
}

// PastGaps returns the gaps that a correction has had during the periods in which it applied: those that gateways
// reported or conformance checks found, and those that were measured when it was applied. It leaves out the present
// gaps of a correction that has not ended, because its effect has these. The caller holds mu.
func (c *Service) PastGaps(s *state.State, r *state.Record, applied []effect.Period) (gaps []effect.PastGap) {
	present := map[string]bool{}
	known := map[string][]order.Capability{} // By gateway: what a present or past gap has named as missing.
	if !r.Status(c.EarliestNow()).Ended() {
		for _, p := range c.registry.Ordered() {
			gap := new(c.Abilities(s, p)).FindGap(&r.Correction)
			present[p.Gateway], known[p.Gateway] = gap.LetsThrough, slices.Clone(gap.Missing)
		}
	}
	add := func(g effect.Gateway, limited effect.Period) {
		if p := c.registry.Points[g.Name]; p != nil {
			g.Models = p.Names() // The ledger does not say how its models were related then.
		}
		gap := g.FindGap(&r.Correction)
		if !gap.LetsThrough || limited.Until.IsZero() && present[g.Name] {
			return
		}
		for _, period := range applied {
			if both, ok := period.Intersect(limited); ok {
				gaps, known[g.Name] = append(gaps, effect.PastGap{Period: both, Text: gap.Text}), append(known[g.Name], gap.Missing...)
			}
		}
	}
	for _, limited := range s.Limited {
		add(effect.Gateway{Name: limited.Gateway, Observes: limited.Observes, Endpoints: limited.Endpoints}, limited.Period)
	}
	for _, check := range s.Drills.ListFailedChecks() {
		add(effect.Gateway{Name: check.Gateway, Disproved: effect.Disprove(check.Level)}, effect.Period{From: check.At, Until: check.Replaced})
	}
	if r.First != nil && len(applied) > 0 {
		for _, p := range r.First.Points {
			unknown := api.PointEffect{Missing: slicesx.Filter(p.Missing, func(m order.Capability) bool { return !slices.Contains(known[p.Name], m) })}
			if unknown.LetsThrough() { // It had other models then.
				gaps = append(gaps, effect.PastGap{From: applied[0].From, Text: p.Gap})
			}
		}
	}
	return gaps
}

// IsUnenforceable reports whether gateways serve a correction's models, and none of them can enforce any of it. The
// caller holds mu.
func (c *Service) IsUnenforceable(s *state.State, cor *correction.Correction) (unenforceable bool) {
	for _, p := range c.registry.Ordered() {
		if g := c.Abilities(s, p); g.Serves(cor) {
			if g.Applies(cor) {
				return false
			}
			unenforceable = true
		}
	}
	return unenforceable
}

// HasOtherStatus reports whether some callers that a correction refuses do not get its own HTTP status, because
// LiteLLM, a hook or their API replaces it. The caller holds mu.
func (c *Service) HasOtherStatus(s *state.State, cor *correction.Correction) bool {
	isGuardrail := func(e order.Endpoint) bool { return e.Type == order.EndpointGuardrail }
	changesStatus := func(m order.ModelNames) bool {
		return effect.IncludesModel(cor, &m) && wires.RefusalStatus(m.Wire, cor.Status()) != cor.Status()
	}
	return slices.ContainsFunc(c.registry.Ordered(), func(p *registry.Point) bool {
		gateway := c.Abilities(s, p)
		hasGuardrail := slices.ContainsFunc(p.Endpoints, isGuardrail) && gateway.ServesModel(cor)
		return hasGuardrail || len(gateway.ListHooks(cor)) > 0 || slices.ContainsFunc(p.Names(), changesStatus)
	})
}

// describeAbilities adds a gateway's mode, endpoints and last conformance check to its view. The caller holds mu.
func (c *Service) describeAbilities(s *state.State, p *registry.Point, v *api.Point) {
	g := c.Abilities(s, p)
	v.Mode, v.Endpoints, v.Limits = p.Mode(), g.WorkingEndpoints(), g.DescribeLimits()
	v.LimitsHarmless = v.Limits != "" && g.DescribeSetupLimits() == "" && !c.hasActiveHookGap(s, &g)
	if check := c.findLastCheck(s, p); check != nil {
		v.Check = &api.GatewayCheck{Level: check.Level, URL: check.URL, At: core.UTC(check.At)}
	}
}

// hasActiveHookGap reports whether a gateway's hooks leave a part of an active correction unenforced.
func (c *Service) hasActiveHookGap(s *state.State, g *effect.Gateway) bool {
	now := c.EarliestNow()
	return slices.ContainsFunc(c.Unended(s), func(r *state.Record) bool {
		return r.Status(now).Active() && g.HasHookGap(&r.Correction)
	})
}

// splitByGaps returns a measurement as the ledger gets it. Each gateway counts with the capabilities that it had when
// it acknowledged the revision. One order can have corrections with different gaps, which then need separate entries.
func (c *Service) splitByGaps(s *state.State, t *tracker, whole *entry.MeasuredBody) (parts []entry.MeasuredBody) {
	if len(t.limited) == 0 {
		return []entry.MeasuredBody{*whole}
	}
	for _, id := range whole.Corrections {
		part := *whole
		part.Corrections, part.Points = []string{id}, slicesx.Map(whole.Points, func(e api.PointEffect) api.PointEffect {
			if gap := t.findGap(e.Name, s.Correction(id)); gap.Missing != nil {
				markLimited(&e, gap)
			}
			return e
		})
		if slices.ContainsFunc(part.Points, api.PointEffect.LetsThrough) {
			part.TimeToEffect = nil
		}
		same := slicesx.FindPointer(parts, func(other *entry.MeasuredBody) bool {
			return slices.EqualFunc(other.Points, part.Points, func(a, b api.PointEffect) bool { return a.Gap == b.Gap && slices.Equal(a.Missing, b.Missing) })
		})
		if same == nil {
			parts = append(parts, part)
		} else {
			same.Corrections = append(same.Corrections, id)
		}
	}
	return parts
}

// findGap returns the gap that a gateway had when it acknowledged the tracker's revision.
func (t *tracker) findGap(gateway string, r *state.Record) effect.Gap {
	if g := t.limited[gateway]; g != nil {
		return findGap(g, r)
	}
	return effect.Gap{}
}

package limits

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/lib/slicesx"
)

// maxRefusals limits the callers of one limit whose refusals are remembered.
const maxRefusals = 1 << 16

// Refused is a caller whom a limit has refused, because too little of it was left.
type Refused struct{ Org, Key, Model string }

// refusal is the latest refusal of one caller.
type refusal struct {
	at   time.Time
	used int64 // the caller's count when the refusal was first seen; -1: it has not been measured yet
}

// isAnnounced reports whether a limit's window is long enough for alerts.
func isAnnounced(r *state.Record) bool { return time.Duration(r.Params.Window) >= limitalert.MinWindow }

// NoteRefusal remembers a refusal for the next alert. The caller holds no lock.
func (c *Service) NoteRefusal(correctionID string, who Refused, at time.Time) {
	g := core.Read(c.Core, func(s *state.State) *gauge {
		r := s.Correction(correctionID)
		if r == nil || r.Kind != correction.Rate || r.EndRecorded() || !isAnnounced(r) {
			return nil
		}
		return &gauge{Correction: r.Correction}
	})
	if g == nil {
		return
	}
	name := ""
	if namesCallers(&g.Params) {
		name = g.findKey(caller{org: who.Org, key: who.Key, model: who.Model}).Value
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusals[correctionID] == nil {
		c.refusals[correctionID] = map[string]refusal{}
	}
	if refusals := c.refusals[correctionID]; len(refusals) < maxRefusals {
		refusals[name] = refusal{at: at, used: -1}
	}
}

// markRefused marks the callers that were refused in this window, and whose count has not fallen since. A spend limit
// refuses before its count is full, because a request needs room for what it may cost.
func (g *gauge) markRefused(refusals map[string]refusal, now time.Time) {
	start := g.Params.Window.FindStart(now)
	maps.DeleteFunc(refusals, func(_ string, r refusal) bool { return r.at.Before(start) })
	if !namesCallers(&g.Params) && !isShared(&g.Params) { // A refusal does not say which count is that of its end user.
		return
	}
	for i := range g.callers {
		caller := &g.callers[i]
		latest, isKnown := refusals[caller.Name]
		if announced := g.history.Callers[caller.Name]; !isKnown && announced.IsRefused { // The control plane has restarted.
			latest = refusal{at: announced.At, used: announced.Used}
		}
		if isKnown && latest.used < 0 {
			latest.used = caller.Used
			refusals[caller.Name] = latest
		}
		const slack = 0.98 // The count may have included reservations of running requests.
		caller.IsRefused = !latest.at.Before(start) && float64(caller.Used) >= slack*float64(latest.used)
		if api.IsShadow(&g.Correction) {
			caller.IsRefused = caller.Used >= g.Params.Maximum()
		}
	}
}

// announce records a message for each limit that has news.
func (c *Service) announce(ctx context.Context) {
	gauges := c.listGauges(func(_ *state.State, r *state.Record) bool { return isAnnounced(r) })
	c.forgetEnded(gauges)
	c.measure(ctx, gauges)
	var drafts []core.Draft
	for _, g := range gauges {
		if callers := g.history.Choose(&g.Params, c.listCandidates(g), c.EarliestNow()); len(callers) > 0 {
			drafts = append(drafts, core.Draft{Kind: limitalert.Type, Body: limitalert.Message{Correction: g.ID, Callers: callers}})
		}
	}
	if len(drafts) == 0 {
		return
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return drafts, nil })
	if ctx.Err() == nil {
		c.NoteFault("the alerts about limits cannot be recorded, so a budget may run out without a warning", err)
	}
}

// listCandidates returns the counts of a limit that an alert may name. End users are announced together, when the first
// one is refused.
func (c *Service) listCandidates(g *gauge) []limitalert.Caller {
	var callers []limitalert.Caller
	if namesCallers(&g.Params) || isShared(&g.Params) {
		callers = slicesx.Map(g.callers, func(c count) limitalert.Caller { return c.Caller })
	}
	if namesCallers(&g.Params) {
		callers = slices.DeleteFunc(callers, func(c limitalert.Caller) bool { return c.Name == "" })
	}
	isListed := map[string]bool{}
	for _, caller := range callers {
		isListed[caller.Name] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.refusals[g.ID] {
		if !isListed[name] {
			callers = append(callers, limitalert.Caller{Name: name, IsRefused: true})
		}
	}
	return callers
}

// forgetEnded drops the refusals of all limits but some.
func (c *Service) forgetEnded(active []*gauge) {
	isActive := map[string]bool{}
	for _, g := range active {
		isActive[g.ID] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.refusals, func(id string, _ map[string]refusal) bool { return !isActive[id] })
}

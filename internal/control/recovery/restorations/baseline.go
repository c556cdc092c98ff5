package restorations

import (
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/timex"
	"andon/recovery/stage"
)

// recordedFor is how long after a correction was applied gateways may still have the calls before it.
const recordedFor = 23 * time.Hour

func readsBaseline(filled *stage.Stages) bool {
	names := filled.Reads()
	return slices.Contains(names, stage.BeforeErrorRate) || slices.Contains(names, stage.BeforeP95)
}

// baselineFor returns the baseline of a new restoration, if its gates read one: what was recorded when its first
// correction took effect, else what gateways still know. The caller holds no lock.
func (c *Service) baselineFor(ctx context.Context, e *recovery.Event) *recovery.Baseline {
	if !readsBaseline(e.Stages) {
		return nil
	}
	var kept *recovery.Baseline
	c.View(func(s *state.State) {
		for _, id := range e.Corrections {
			if b := s.Restorations.Baseline(id); b != nil && (kept == nil || b.Until.Before(kept.Until)) {
				kept = b
			}
		}
	})
	if kept != nil {
		return kept
	}
	return c.measure(ctx, e.Corrections)
}

// measure asks the gateways about the hour before some corrections, or before the first signal of their incident.
// It returns nil if they have no call of that hour. The caller holds no lock.
func (c *Service) measure(ctx context.Context, ids []string) *recovery.Baseline {
	var models []string
	var times []time.Time
	c.View(func(s *state.State) {
		models = modelsOf(s, ids)
		times = []time.Time{}
		for _, id := range ids {
			times = append(times, s.Correction(id).Created())
		}
		for _, id := range s.IncidentsWith(ids...) {
			for _, k := range s.Book().Root(id).Cases {
				times = append(times, s.Book().Case(k).OpenedAt)
			}
		}
	})
	until := slices.MinFunc(times, time.Time.Compare)
	n, ok := c.fleet.Baseline(ctx, models, until.Add(-time.Hour), until)
	if !ok {
		return nil
	}
	b := &recovery.Baseline{Until: until, Calls: n.Served + n.Errors}
	b.ErrorRate, _ = n.ErrorRate()
	b.P95, _ = n.Latency.Quantile(0.95)
	return b
}

// keepBaselines records the baseline of each new correction whose stages will read it, since gateways keep their
// record of calls only for a day. It tries once for each correction and start of the control plane.
func (c *Service) keepBaselines(ctx context.Context) {
	for seen := 0; timex.Sleep(ctx, 5*time.Second) == nil; {
		var ids []string
		if c.fleet.LivePoints() > 0 {
			ids, seen = c.withoutBaseline(seen)
		}
		for _, id := range ids {
			b := c.measure(ctx, []string{id})
			if b == nil {
				continue
			}
			if _, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
				return []core.Draft{{Kind: recovery.TypeBaseline, Body: &recovery.Event{Type: recovery.TypeBaseline, Corrections: []string{id}, Before: b}}}, nil
			}); err != nil && ctx.Err() == nil {
				c.Log.Warn("cannot save the error rate and latency from before a correction to the audit log; a restoration may have no baseline to compare with", "correction", id, "error", err)
			}
		}
	}
}

// withoutBaseline returns the corrections after the first few that need a baseline, and how many it has looked at then.
func (c *Service) withoutBaseline(seen int) (ids []string, next int) {
	return core.ReadPair(c.Core, func(s *state.State) (ids []string, next int) {
		since := c.Cfg.Now().Add(-recordedFor)
		for _, k := range s.Unended {
			if k.Position() < seen || k.Mode == correction.Shadow || s.PlanOf(k) == nil || k.Created().Before(since) || s.Restorations.Baseline(k.ID) != nil {
				continue
			}
			if set, _, err := wayBack(s, []*state.Record{k}); err == nil && readsBaseline(new(set.Filled())) {
				ids = append(ids, k.ID)
			}
		}
		return ids, s.CountCorrections()
	})
}

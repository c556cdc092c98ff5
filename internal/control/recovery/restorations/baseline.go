package restorations

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/domain/recovery"
	"andon/internal/lib/timex"
	"andon/recovery/stage"
)

// recordedFor is how long after a correction was applied gateways may still have the calls before it.
const recordedFor = 23 * time.Hour

// baselinePatience is how long the baseline of a correction waits for a gateway that is silent or disconnected.
const baselinePatience = 10 * time.Minute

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
	measured, _ := c.measure(ctx, e.Corrections)
	return measured
}

// measure asks the gateways about the hour before some corrections, or before the first signal of their incident.
// It returns nil if they have no call of that hour. mayGrow is true if a gateway may still answer later. The
// caller holds no lock.
func (c *Service) measure(ctx context.Context, ids []string) (b *recovery.Baseline, mayGrow bool) {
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
	n, gaps, err := c.fleet.Baseline(ctx, models, until.Add(-time.Hour), until)
	mayGrow = slices.ContainsFunc(gaps, func(gap api.MissingRecord) bool { return gap.Kind.IsTemporary() })
	if err != nil || n.Served+n.Errors == 0 {
		return nil, mayGrow
	}
	b = &recovery.Baseline{Until: until, Calls: n.Served + n.Errors, Gap: recordgap.Summarize(gaps)}
	b.ErrorRate, _ = n.ErrorRate()
	b.P95, _ = n.Latency.Quantile(0.95)
	return b, mayGrow
}

// warnOfBaseline returns a warning if a restoration's gates compare with a part of the earlier traffic.
func warnOfBaseline(r *recovery.Record) []string {
	if r.Before == nil || r.Before.Gap == "" {
		return nil
	}
	return []string{"Gates compare with the error rate and latency of only some of the requests before the incident. When those were measured, Andon noted: " + r.Before.Gap + "."}
}

// keepBaselines records the baseline of each new correction whose stages will read it, since gateways keep their
// record of calls only for a day. It asks again for baselinePatience while a gateway cannot answer.
func (c *Service) keepBaselines(ctx context.Context) {
	deadlines := map[string]time.Time{} // by correction whose baseline is not recorded yet
	for seen := 0; timex.Sleep(ctx, 5*time.Second) == nil; {
		var ids []string
		if c.registry.CountLive() > 0 {
			ids, seen = c.withoutBaseline(seen)
		}
		for _, id := range ids {
			deadlines[id] = c.Cfg.Now().Add(baselinePatience)
		}
		for _, id := range slices.Sorted(maps.Keys(deadlines)) {
			b, mayGrow := c.measure(ctx, []string{id})
			if mayGrow && c.Cfg.Now().Before(deadlines[id]) {
				continue
			}
			delete(deadlines, id)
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

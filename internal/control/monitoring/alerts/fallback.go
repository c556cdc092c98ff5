package alerts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
)

const (
	// checkFallbacksEvery is how often the verdicts of failovers are read.
	checkFallbacksEvery = 2 * time.Second

	// fallbackCalmTime is how long the doubt must be absent before its alert ends. Without it, a fallback that fails about
	// half of its requests would page again and again. It also lets gateways report to a new control plane.
	fallbackCalmTime = 45 * time.Second
)

// fallbackWatch decides when the alerts about failing fallbacks begin and end.
type fallbackWatch struct {
	calmSince map[string]time.Time // by failover with an open alert: since when it has not had the doubt
}

// watchFallbacks keeps an alert open for each failover that has the doubt api.DoubtFallbackFailing.
func (c *Service) watchFallbacks(ctx context.Context) {
	var watch fallbackWatch
	core.Every(ctx, checkFallbacksEvery, func(ctx context.Context) {
		drafts := core.Read(c.Core, func(s *state.State) []core.Draft {
			return watch.draftEntries(c.assessFailovers(s), s.Alert.FailingFallbacks, time.Now())
		})
		if len(drafts) == 0 {
			return
		}
		_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return drafts, nil })
		if err != nil && ctx.Err() == nil && c.Complaints.First("failing fallbacks") {
			c.Log.Warn("cannot record the alert about a failing fallback in the audit log; retrying", "error", err)
		}
	})
}

// assessFailovers returns the assessment of each failover that has not ended, by ID. The caller holds mu.
func (c *Service) assessFailovers(s *state.State) map[string]*api.Assessment {
	assessed := map[string]*api.Assessment{}
	for _, r := range c.Unended(s) {
		if r.IsFailover() {
			assessed[r.ID] = c.fleet.Assess(s, r)
		}
	}
	return assessed
}

// draftEntries returns the entries that bring the open alerts into line with the failovers' assessments.
func (w *fallbackWatch) draftEntries(assessed map[string]*api.Assessment, open map[string]bool, now time.Time) (drafts []core.Draft) {
	for _, id := range slices.Sorted(maps.Keys(assessed)) {
		doubts := assessed[id].ListDoubts()
		i := slices.IndexFunc(doubts, func(d api.Doubt) bool { return d.Code == api.DoubtFallbackFailing })
		if i >= 0 && !open[id] {
			body := entry.FallbackBody{Correction: id, Doubt: doubts[i].Text, Action: doubts[i].Action}
			drafts = append(drafts, core.Draft{Kind: entry.TypeFallbackFailing, Body: body})
		}
	}
	calmSince := map[string]time.Time{}
	for _, id := range slices.Sorted(maps.Keys(open)) {
		assessment, isUnended := assessed[id]
		if assessment.HasDoubt(api.DoubtFallbackFailing) {
			continue
		}
		calmSince[id] = cmp.Or(w.calmSince[id], now)
		if !isUnended || now.Sub(calmSince[id]) >= fallbackCalmTime {
			body := entry.FallbackBody{Correction: id, HasEnded: !isUnended}
			drafts = append(drafts, core.Draft{Kind: entry.TypeFallbackSettled, Body: body})
		}
	}
	w.calmSince = calmSince
	return drafts
}

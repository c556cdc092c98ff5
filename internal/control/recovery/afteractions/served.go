package afteractions

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/recovery/afteraction/draft"
)

// CountingTime is how long a postmortem or a report waits for the gateways' counts.
const CountingTime = 5 * time.Second

// CountExposure finds whose requests some models have answered in a period. Filings, postmortems and the
// oversight report all count here. The caller must not hold a lock.
func (c *Service) CountExposure(ctx context.Context, models []string, period filing.Period) (filing.Exposure, error) {
	served, err := c.traffic.CountServed(ctx, models, period.From, period.Until)
	exact := filing.Exposure{Period: period, ByOrg: served.ByOrg, CompleteFrom: served.CompleteFrom, HasGaps: served.HasGaps}
	if err != nil || exact.ByOrg != nil && !exact.HasGaps {
		return exact, err
	}
	table, err := c.readUsage(ctx, models, usage.Query{Since: period.From, Until: period.Until})
	if err != nil {
		c.Log.Warn("cannot read which customers have used a model, so an incident's counts are incomplete", "error", err)
		return exact, nil
	}
	return completeExposure(exact, &table), nil
}

// completeExposure fills the gaps of the gateways' records, which are exact to the second, from the table of who used what.
func completeExposure(exact filing.Exposure, table *usage.Result) filing.Exposure {
	byOrg := map[string]int64{}
	for _, row := range table.Totals {
		if row.Served > 0 {
			byOrg[row.Org] += row.Served
		}
	}
	for org, n := range exact.ByOrg {
		byOrg[org] = max(byOrg[org], n)
	}
	whole := filing.Exposure{Period: exact.Period, ByOrg: byOrg, CompleteFrom: table.CompleteSince}
	whole.HasGaps = slices.ContainsFunc(table.Gaps, func(gap api.MissingRecord) bool { return gap.Kind != api.GapNotKept })
	switch {
	case !maps.Equal(byOrg, exact.ByOrg):
		if table.From.Before(exact.From) || table.Until.After(exact.Until) {
			whole.CountedFrom = table.From
			whole.CountedUntil = table.Until
		}
	case exact.ByOrg == nil || whole.HasGaps || whole.CompleteFrom.After(exact.From):
		return exact
	}
	return whole
}

// FindServed returns how many requests an incident's models have answered, or nil if that is unknown. It prefers the
// counts that were confirmed for a filing, and then those that the completed postmortem has kept for the same period.
// The caller must not hold a lock.
func (c *Service) FindServed(ctx context.Context, op *state.Operator, id string) *api.Served {
	var kept *api.Served
	var period filing.Period
	var models []string
	c.View(func(s *state.State) {
		g := s.FilingsOf(id)
		if g.Root == nil || s.HiddenFrom(op, g.ID) {
			return
		}
		header := g.ReadHeader("", nil)
		period = header.FindPeriod(c.Cfg.Now())
		models = incidentaccount.ListModels(s, op, g.Root, c.EarliestNow())
		kept = g.FindConfirmed()
		done := s.AfterActions.Get(g.ID).Completion
		if kept == nil && done != nil && done.Served != nil && done.Served.From.Equal(period.From) && done.Served.Until.Equal(period.Until) {
			kept = new(*done.Served)
		}
	})
	if kept != nil || period.From.IsZero() || ctx.Err() != nil {
		return kept
	}
	x, err := c.CountExposure(ctx, models, period)
	if err != nil { // The document then says that the number is unknown.
		return nil
	}
	return x.Sum(models)
}

// countedFacts is facts with the counts of requests. The caller must not hold a lock.
func (c *Service) countedFacts(ctx context.Context, op *state.Operator, id string, export bool) (*draft.Facts, error) {
	f, err := c.facts(ctx, op, id, export)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, CountingTime)
	defer cancel()
	f.Served = c.FindServed(ctx, op, f.Row.ID)
	return f, nil
}

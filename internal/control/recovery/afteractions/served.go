package afteractions

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/recovery/afteraction/draft"
)

// CountingTime is how long a postmortem or a report waits for the gateways' counts.
const CountingTime = 5 * time.Second

// CountExposure asks the gateways whose requests some models have answered in a period. Filings, postmortems and the
// oversight report all count here. The caller must not hold a lock.
func (c *Service) CountExposure(ctx context.Context, models []string, period filing.Period) (filing.Exposure, error) {
	served, err := c.traffic.CountServed(ctx, models, period.From, period.Until)
	return filing.Exposure{Period: period, ByOrg: served.ByOrg, CompleteFrom: served.CompleteFrom, HasGaps: served.HasGaps}, err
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

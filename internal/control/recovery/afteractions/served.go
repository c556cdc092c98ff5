package afteractions

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction/draft"
)

// CountingTime is how long a postmortem or a report waits for the gateways' counts.
const CountingTime = 5 * time.Second

// FindServed returns how many requests an incident has affected, or nil if that is unknown. It prefers the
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
		if kept == nil && done != nil && done.Served != nil && period.IsCountedBy(done.Served) {
			kept = new(*done.Served)
		}
	})
	if kept != nil || period.From.IsZero() || ctx.Err() != nil {
		return kept
	}
	x, err := c.CountExposure(ctx, id, models, period)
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

// showTime is how long an incident's page waits for its counts.
const showTime = time.Second

// AddAffected adds the count to an incident, if the request asks for it.
func (c *Service) AddAffected(cl *core.Call, v *api.Incident) {
	if cl.R.URL.Query().Get("affected") != "true" || v.Kind == incident.Exercise {
		return
	}
	ctx, cancel := context.WithTimeout(cl.R.Context(), showTime)
	defer cancel()
	v.Affected = c.FindServed(ctx, cl.Op, v.ID)
}

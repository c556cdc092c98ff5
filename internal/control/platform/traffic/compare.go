package traffic

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// ChangeComparison says how requests ended before and after a change.
type ChangeComparison struct {
	regression.Comparison
	regression.Period
	IsPartial bool // Some records are missing.
}

// AddOutcomes adds the counts from before and after a change to its details.
func (c *Service) AddOutcomes(ctx context.Context, t *change.Trace, v *api.ChangeDetail) error {
	compared, err := c.CompareChange(ctx, t)
	if err != nil {
		return err
	}
	before, after := c.CompareMarks(t, compared.Period)
	v.Before = viewOutcomes(compared.Total.Before, before)
	v.After = viewOutcomes(compared.Total.After, after)
	v.OutcomesPartial = compared.IsPartial
	return nil
}

func viewOutcomes(counts order.ResponseCounts, marks api.Marks) *api.ChangeOutcomes {
	marks[string(mark.Declined)] = api.MarkCount{Count: counts.Declined, Of: counts.Checked} // The records are more exact.
	return &api.ChangeOutcomes{Requests: counts.Requests, Failed: counts.Failed, Checked: counts.Checked, Declined: counts.Declined, Marks: marks}
}

// CompareChange counts the requests of a changed prompt's API keys, or of a changed version's model.
func (c *Service) CompareChange(ctx context.Context, t *change.Trace) (ChangeComparison, error) {
	var short, long regression.Period
	c.View(func(s *state.State) {
		rollbacks := slicesx.Map(s.ListRollbacks(t.ID), func(id string) time.Time { return s.Correction(id).Created() })
		short = regression.FindPeriod(t, s.Changes.Traces, rollbacks, regression.ShortSpan)
		long = regression.FindPeriod(t, s.Changes.Traces, rollbacks, regression.LongSpan)
	})
	ask := order.RequestsAsk{Compare: &order.CompareAsk{Keys: t.Keys, At: t.At, Version: t.Version.To}}
	if len(t.Keys) == 0 {
		ask.Model = t.Model
	}
	compared, err := c.compareSides(ctx, ask, short, nil)
	if err != nil {
		return compared, err
	}
	period := short
	if compared.Total.Before.Requests < regression.EnoughRequests {
		period.Since = long.Since
	}
	if compared.Total.After.Requests < regression.EnoughRequests && c.Cfg.Now().After(short.Until) {
		period.Until = long.Until
	}
	if period.Since.Equal(short.Since) && period.Until.Equal(short.Until) {
		return compared, nil
	}
	return c.compareSides(ctx, ask, period, nil)
}

// CompareBystanders counts the requests to a model from the API keys that have not changed their prompt.
func (c *Service) CompareBystanders(ctx context.Context, t *change.Trace, model string, period regression.Period) (ChangeComparison, error) {
	ask := order.RequestsAsk{Model: model, Compare: &order.CompareAsk{At: t.At}}
	return c.compareSides(ctx, ask, period, append(t.ListKeys(), order.OtherKeys))
}

// compareSides asks for the cohorts of a period, and merges all but those of the omitted API keys.
func (c *Service) compareSides(ctx context.Context, ask order.RequestsAsk, period regression.Period, omitted []string) (ChangeComparison, error) {
	ask.Since = period.Since
	ask.Until = period.Until
	ask.Limit = 1
	ask.BudgetMS = evidenceBudgetMS
	var cohorts []order.Cohort
	missing, err := c.readRecords(ctx, recordQuery{ask: &ask, isBrief: true}, func(a *order.Requests) {
		cohorts = append(cohorts, a.Comparison.Cohorts...)
	})
	cohorts = slices.DeleteFunc(cohorts, func(cohort order.Cohort) bool { return slices.Contains(omitted, cohort.Key) })
	return ChangeComparison{Comparison: regression.Compare(cohorts), Period: period, IsPartial: len(missing) > 0}, err
}

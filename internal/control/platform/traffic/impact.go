package traffic

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/guard"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	comparedSpan    = time.Hour       // on each side of a change
	maxComparedKeys = 10              // each costs three questions to every gateway
	outageMargin    = 5 * time.Minute // is shown before and after an outage
	maxOutageSlots  = 60
	sumsAtOnce      = 8
)

// outageSlots are the lengths of the slots for an outage's chart, shortest first.
var outageSlots = []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour}

// AddOutcomes counts the requests of the hours before and after a change. It selects them by time, because the filter
// for a change leaves out the requests that failed.
func (c *Service) AddOutcomes(ctx context.Context, t *change.Trace, v *api.ChangeDetail) error {
	subjects := []order.RequestsAsk{{Model: t.Model}}
	if t.Kind == api.ChangePrompt {
		keys := v.Keys[:min(len(v.Keys), maxComparedKeys)]
		subjects = slicesx.Map(keys, func(key string) order.RequestsAsk { return order.RequestsAsk{Who: key} })
	}
	if len(subjects) == 0 {
		return nil // Requests without an API key cannot be selected.
	}
	undone := c.listUndoings(t)
	var before, after []order.RequestsAsk
	for i, changed := range c.findArrivals(ctx, t, subjects) {
		end := changed.Add(comparedSpan)
		for _, at := range undone {
			if at.After(changed) && at.Before(end) {
				end = at
			}
		}
		before = append(before, askForTotal(subjects[i], changed.Add(-comparedSpan), changed))
		after = append(after, askForTotal(subjects[i], changed, end))
	}
	sums, err := c.sumEach(ctx, slices.Concat(before, after))
	if err != nil {
		return err
	}
	v.Before = addTotals(sums[:len(before)])
	v.After = addTotals(sums[len(before):])
	hasGaps := slices.ContainsFunc(sums, func(u api.Usage) bool { return len(u.Missing) > 0 })
	v.OutcomesPartial = hasGaps || len(before) < len(t.Keys)
	return nil
}

// findArrivals returns when a change reached each API key or model, because a release can reach keys one after the other.
func (c *Service) findArrivals(ctx context.Context, t *change.Trace, subjects []order.RequestsAsk) []time.Time {
	arrivals := slices.Repeat([]time.Time{t.At}, len(subjects))
	if len(subjects) == 1 {
		return arrivals
	}
	var workers guard.Group
	for i, ask := range subjects {
		workers.Go(func() {
			ask.Change = t.BuildFilter(nil)
			ask.Oldest = true
			ask.Limit = 2
			ask.BudgetMS = evidenceBudgetMS
			page, err := c.list(ctx, recordQuery{ask: &ask, isBrief: true})
			if err == nil && len(page.Requests) > 0 {
				arrivals[i] = page.Requests[0].At
			}
		})
	}
	workers.Wait()
	return arrivals
}

// askForTotal returns the question that adds up the selected requests of a period.
func askForTotal(ask order.RequestsAsk, since, until time.Time) order.RequestsAsk {
	ask.Since = since
	ask.Until = until
	ask.Usage = &order.UsageAsk{Slots: 1}
	return ask
}

// listUndoings returns the times at which a change was rolled back or undone.
func (c *Service) listUndoings(t *change.Trace) (ends []time.Time) {
	c.View(func(s *state.State) {
		for _, id := range s.ListRollbacks(t.ID) {
			ends = append(ends, s.Correction(id).Created())
		}
		for i := range s.Changes.Traces {
			if later := &s.Changes.Traces[i]; later.Undoes == t.ID {
				ends = append(ends, later.At)
			}
		}
	})
	return ends
}

// addTotals adds up the requests of several sums.
func addTotals(sums []api.Usage) *api.ChangeOutcomes {
	total := &api.ChangeOutcomes{}
	for i := range sums {
		total.Requests += sums[i].Total.Requests
		total.Failed += sums[i].Total.Failed
	}
	return total
}

// MeasureOutage counts what the callers of an outage's models got, by time and by customer. It leaves out Andon's own
// test requests, which keep failing while a fallback serves every caller.
func (c *Service) MeasureOutage(ctx context.Context, o *api.Outage) (api.OutageImpact, error) {
	models := slicesx.AppendUnique(slices.Clone(o.Models), o.Model)
	impact := api.OutageImpact{Traffic: frameOutage(o, c.Cfg.Now())}
	traffic := &impact.Traffic
	var asks []order.RequestsAsk
	bySlot := &order.UsageAsk{Slot: traffic.Slot, Slots: traffic.Slots()}
	byOrg := &order.UsageAsk{By: "org", Slots: 1}
	for _, ask := range []order.RequestsAsk{{Usage: bySlot}, {Usage: bySlot, Org: order.EvalOrg}, {Usage: byOrg}} {
		ask.Since = traffic.Since
		ask.Until = traffic.Until
		for _, model := range models {
			ask.Model = model
			asks = append(asks, ask)
		}
	}
	sums, err := c.sumEach(ctx, asks)
	if err != nil {
		return api.OutageImpact{}, err
	}
	for i, model := range models {
		subtractOutcomes(sums[i].Rows, sums[len(models)+i].Rows)
		traffic.Models = append(traffic.Models, countBySlot(model, sums[i].Rows, traffic))
	}
	for _, sum := range sums {
		traffic.Lost = max(traffic.Lost, sum.Lost)
		for _, gap := range sum.Missing {
			traffic.Missing = slicesx.AppendUnique(traffic.Missing, gap)
		}
	}
	addCustomers(&impact, sums[2*len(models):])
	return impact, nil
}

// frameOutage returns the period and the slots of an outage's chart.
func frameOutage(o *api.Outage, now time.Time) api.Traffic {
	last := now
	if !o.EndedAt.IsZero() && now.Sub(o.EndedAt) > outageMargin {
		last = o.EndedAt.Add(outageMargin)
	}
	span := max(0, last.Sub(o.Since)) + outageMargin
	var slot time.Duration
	for _, slot = range outageSlots {
		if span <= maxOutageSlots*slot {
			break
		}
	}
	first := last.Add(-min(span, maxOutageSlots*slot))
	return api.Traffic{Since: first.UTC().Truncate(slot), Until: last.UTC().Truncate(slot).Add(slot), Slot: int(slot.Seconds())}
}

// subtractOutcomes removes the outcomes of some requests from the rows of the same slots.
func subtractOutcomes(rows, excluded []api.UsageRow) {
	for _, part := range excluded {
		i := slices.IndexFunc(rows, func(row api.UsageRow) bool { return row.At.Equal(part.At) })
		if i < 0 {
			continue
		}
		for outcome, requests := range rows[i].Outcomes {
			rows[i].Outcomes[outcome] = max(0, requests-part.Outcomes[outcome]) // The part may have been counted later.
		}
	}
}

// countBySlot turns one model's rows for the slots of a frame into a list for each outcome.
func countBySlot(model string, rows []api.UsageRow, frame *api.Traffic) order.ModelTraffic {
	counts := order.ModelTraffic{Model: model}
	for _, row := range rows {
		slot := int(row.At.Sub(frame.Since).Seconds()) / frame.Slot
		for outcome, requests := range row.Outcomes {
			list := counts.Of(outcome)
			if list == nil {
				continue
			}
			if *list == nil {
				*list = make([]int64, frame.Slots())
			}
			(*list)[slot] += requests
		}
	}
	return counts
}

// addCustomers sets the totals and the affected customers, from each model's sums by organization.
func addCustomers(impact *api.OutageImpact, sums []api.Usage) {
	customers := map[string]api.OutageCustomer{}
	for _, sum := range sums {
		impact.Requests += sum.Total.Requests
		impact.Failed += sum.Total.Failed
		impact.Truncated = impact.Truncated || sum.Truncated
		for _, row := range sum.Rows {
			if row.Name == order.EvalOrg {
				impact.Requests -= row.Requests
				impact.Failed -= row.Failed
			}
			customer := customers[row.Name]
			customer.Org = row.Name
			customer.Requests += row.Requests
			customer.Failed += row.Failed
			customer.Fallback += row.Outcomes[order.OutcomeFallback]
			customers[row.Name] = customer
		}
	}
	for _, customer := range customers {
		if customer.Failed+customer.Fallback > 0 && !order.ReservedOrg(customer.Org) {
			impact.Customers = append(impact.Customers, customer)
		}
	}
	slices.SortFunc(impact.Customers, func(a, b api.OutageCustomer) int {
		return cmp.Or(cmp.Compare(b.Failed, a.Failed), cmp.Compare(a.Org, b.Org))
	})
}

// sumEach answers several questions about usage, some at a time.
func (c *Service) sumEach(ctx context.Context, asks []order.RequestsAsk) ([]api.Usage, error) {
	sums := make([]api.Usage, len(asks))
	failures := make([]error, len(asks))
	var workers guard.Group
	for first := range sumsAtOnce {
		workers.Go(func() {
			for i := first; i < len(asks); i += sumsAtOnce {
				asks[i].BudgetMS = evidenceBudgetMS
				usage, err := c.sumUsage(ctx, recordQuery{ask: &asks[i]}, c.Cfg.Now())
				if err != nil {
					failures[i] = err
					return
				}
				sums[i] = usage.Figures
			}
		})
	}
	workers.Wait()
	return sums, cmp.Or(failures...)
}

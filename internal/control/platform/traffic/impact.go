package traffic

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/guard"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	outageMargin   = 5 * time.Minute // is shown before and after an outage
	maxOutageSlots = 60
	sumsAtOnce     = 8
)

// outageSlots are the lengths of the slots for an outage's chart, shortest first.
var outageSlots = []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour}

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

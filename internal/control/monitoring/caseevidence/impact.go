package caseevidence

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/signaltype"
)

const (
	outageMargin   = 5 * time.Minute // is shown before and after an outage
	maxOutageSlots = 60
	maxCustomers   = 10_000
	impactBudget   = 2 * time.Second // for reading the signal log
)

// outageSlots are the lengths of the slots for an outage's chart, shortest first.
var outageSlots = []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour}

// impactCounter adds up the requests of an outage's models.
type impactCounter struct {
	results   *sums.Sums
	impact    api.OutageImpact
	customers map[string]api.OutageCustomer // by organization
}

// measureOutage counts what the callers of an outage's models got, by time and by customer. It reads the results that
// have shown the outage, because the outcome in a request's record tells neither a hang nor a rejection.
func (c *Service) measureOutage(ctx context.Context, o *api.Outage) (api.OutageImpact, error) {
	counter := impactCounter{results: c.Fleet.Results(), customers: map[string]api.OutageCustomer{}}
	traffic := &counter.impact.Traffic
	*traffic = frameOutage(o, c.Cfg.Now())
	for _, model := range slicesx.AppendUnique(slices.Clone(o.Models), o.Model) {
		traffic.Models = append(traffic.Models, order.ModelTraffic{Model: model})
	}
	reading, cancel := context.WithTimeout(ctx, impactBudget)
	defer cancel()
	filter := signallog.Filter{
		Types: []string{signaltype.TrafficCalls},
		Since: traffic.Since,
		Until: traffic.Until.Add(outage.Window), // A gateway can report late.
	}
	err := c.Signals.Replay(reading, filter, counter.addSignal)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return api.OutageImpact{}, err
	}
	if err != nil || c.Signals.Since().After(o.Since) {
		counter.impact.Truncated = true
	}
	for _, row := range c.Fleet.Results().ListHanging() {
		counter.addRow(&row, order.OutcomeFailed)
	}
	for _, gap := range c.Signals.Gaps(traffic.Since, traffic.Until) {
		if gap.Type == "" || gap.Type == signaltype.TrafficCalls {
			traffic.Lost += gap.Lost
			counter.impact.Truncated = true
		}
	}
	counter.impact.Customers = counter.listAffectedCustomers()
	return counter.impact, nil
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

// addSignal counts the requests of a signal traffic.calls.
func (k *impactCounter) addSignal(r *signallog.Record) error {
	if r.Gateway() != "" {
		row, data := r.ReadRow()
		k.results.JudgeRow(&row)
		k.addRow(&row, findOutcome(&row, data["outcome"]))
	}
	return nil
}

// findOutcome returns the list of order.ModelTraffic in which some requests count. reported is their signal's outcome.
func findOutcome(row *sums.Row, reported string) string {
	switch {
	case row.HasFailed():
		return order.OutcomeFailed
	case row.Result == outcomes.Served && row.Move.To != "":
		return order.OutcomeFallback
	case row.Result == outcomes.Served:
		return order.OutcomeServed
	case row.Result == outcomes.Abandoned:
		return order.OutcomeClientGone
	case reported == order.OutcomeCut:
		return order.OutcomeCut
	}
	return order.OutcomeRefused
}

// addRow counts requests if they are for the outage's models and within its period. It leaves out Andon's own test
// requests, which keep failing while a fallback serves every caller.
func (k *impactCounter) addRow(row *sums.Row, outcome string) {
	traffic := &k.impact.Traffic
	model := slicesx.FindPointer(traffic.Models, func(m *order.ModelTraffic) bool { return m.Model == row.FindAskedEntry() })
	if model == nil || row.Caller.Org == order.EvalOrg || row.At.Before(traffic.Since) || !row.At.Before(traffic.Until) {
		return
	}
	bySlot := model.Of(outcome)
	if *bySlot == nil {
		*bySlot = make([]int64, traffic.Slots())
	}
	(*bySlot)[int(row.At.Sub(traffic.Since).Seconds())/traffic.Slot] += row.Count
	k.impact.Requests += row.Count
	if outcome == order.OutcomeFailed {
		k.impact.Failed += row.Count
	}
	k.addToCustomer(row, outcome)
}

// addToCustomer counts requests for their organization.
func (k *impactCounter) addToCustomer(row *sums.Row, outcome string) {
	customer, isKnown := k.customers[row.Caller.Org]
	if !isKnown && len(k.customers) >= maxCustomers {
		k.impact.Truncated = true
		return
	}
	customer.Org = row.Caller.Org
	customer.Requests += row.Count
	switch outcome {
	case order.OutcomeFailed:
		customer.Failed += row.Count
	case order.OutcomeFallback:
		customer.Fallback += row.Count
	}
	k.customers[customer.Org] = customer
}

// listAffectedCustomers returns the customers with requests that failed or that a fallback served, the most failures first.
func (k *impactCounter) listAffectedCustomers() (affected []api.OutageCustomer) {
	for _, customer := range k.customers {
		if customer.Failed+customer.Fallback > 0 && !order.ReservedOrg(customer.Org) {
			affected = append(affected, customer)
		}
	}
	slices.SortFunc(affected, func(a, b api.OutageCustomer) int {
		return cmp.Or(cmp.Compare(b.Failed, a.Failed), cmp.Compare(a.Org, b.Org))
	})
	return affected
}

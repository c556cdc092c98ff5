package traffic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/timex"
	"andon/order"
)

// Usage is the answer to a call of ops.GetUsage. It is shared and read-only.
type Usage struct {
	Figures api.Usage
	Matched *api.RequestList // the total and, with who, the callers, as the list of requests has them
}

// Usage adds up the recorded requests of all gateways that a call of ops.GetUsage asks for.
func (c *Service) Usage(cl *core.Call) (*Usage, error) {
	q, now := cl.Query(), c.Cfg.Now().UTC().Round(0)
	ask, err := c.readFilters(cl)
	if err != nil {
		return nil, err
	}
	if ask.Since.After(now) {
		return nil, core.BadQuery("since", "This time is in the future. Use a start time in the past.")
	}
	ask.Usage = &order.UsageAsk{By: q.Get("by"), Slot: q.Number("slot", 0), Slots: 1}
	if width := time.Duration(ask.Usage.Slot) * time.Second; width > 0 {
		ask.Since = cmp.Or(ask.Since, now.Add(-time.Hour)).UTC().Truncate(width)
		last := now
		if !ask.Until.IsZero() && !ask.Until.After(now) {
			last = timex.Later(ask.Since, ask.Until.Add(-time.Nanosecond))
		}
		ask.Usage.Slots, err = countSlots(ask.Since, last, width)
		if err != nil {
			return nil, err
		}
	}
	query := recordQuery{ask: &ask, isPatient: q.Get("budget") == "" && !ask.Since.IsZero()}
	age := time.Duration(q.Number("max_age", 0)) * time.Second
	if age == 0 || ask.Who != "" { // names are not kept
		return c.sumUsage(cl.R.Context(), query, now)
	}
	return c.summed.get(string(core.Body(ask)), now, age, func() (*Usage, []api.MissingRecord, error) {
		v, err := c.sumUsage(context.WithoutCancel(cl.R.Context()), query, now)
		if err != nil {
			return nil, nil, err
		}
		return v, v.Figures.Missing, nil
	})
}

// countSlots returns the number of slots from since up to the one that contains now.
func countSlots(since, now time.Time, width time.Duration) (int, error) {
	slots := int(now.Sub(since)/width) + 1
	if slots > order.MaxTrafficSlots {
		return 0, core.BadQuery("slot", fmt.Sprintf("Time slots of %s would split this period into more than %d slots. Use longer slots or a shorter period.", width, order.MaxTrafficSlots))
	}
	return slots, nil
}

// sumUsage merges the sums of ClickHouse and the gateways.
func (c *Service) sumUsage(ctx context.Context, q recordQuery, now time.Time) (*Usage, error) {
	ask := q.ask
	matched := &merged{callers: map[order.RequestCaller]*order.RequestCaller{}}
	v, sums, total := api.Usage{Until: now, Slot: ask.Usage.Slot}, usageSums{}, &order.UsageSum{}
	gaps, err := c.readRecords(ctx, q, func(a *order.Requests) {
		total.Merge(&a.Usage.Total)
		sums.add(a.Usage.Rows, ask.Usage.Slots)
		v.Truncated = v.Truncated || a.Usage.Truncated
		v.Since = timex.Later(v.Since, timex.Later(a.Since, ask.Since))
		matched.add(a)
	})
	if err != nil {
		return nil, err
	}
	if !ask.Until.IsZero() && ask.Until.Before(now) {
		v.Until = ask.Until
	}
	if v.Slot > 0 {
		v.From, v.Until = ask.Since, ask.Since.Add(time.Duration(ask.Usage.Slots*v.Slot)*time.Second)
	}
	v.Total, v.Lost, v.Missing = newUsageRow(total), matched.Lost, gaps
	sums.fillRows(&v)
	return &Usage{v, matched.page(1)}, nil
}

// usageSums has the merged sums by name and slot.
type usageSums map[string]map[int]*order.UsageSum

func (s usageSums) add(rows []order.UsageSum, slots int) {
	for i := range min(len(rows), order.MaxUsageRows) {
		switch row := &rows[i]; {
		case row.Slot < 0 || row.Slot >= slots:
		case s[row.Name] == nil:
			s[row.Name] = map[int]*order.UsageSum{row.Slot: row}
		case s[row.Name][row.Slot] == nil:
			s[row.Name][row.Slot] = row
		default:
			s[row.Name][row.Slot].Merge(row)
		}
	}
}

// fillRows adds the rows of as many of the busiest names as fit completely.
func (s usageSums) fillRows(v *api.Usage) {
	requests := map[string]int64{}
	for name, slots := range s {
		for _, sum := range slots {
			for _, n := range sum.Outcomes {
				requests[name] += n
			}
		}
	}
	busiest := func(a, b string) int { return cmp.Or(cmp.Compare(requests[b], requests[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(s), busiest) {
		if len(v.Rows)+len(s[name]) > order.MaxUsageRows {
			v.Truncated = true
			return
		}
		for _, slot := range slices.Sorted(maps.Keys(s[name])) {
			row := newUsageRow(s[name][slot])
			row.At = v.From.Add(time.Duration(slot*v.Slot) * time.Second)
			v.Rows = append(v.Rows, row)
		}
	}
}

func newUsageRow(sum *order.UsageSum) api.UsageRow {
	row := api.UsageRow{Name: sum.Name, Outcomes: map[string]int64{}, InputTokens: sum.Input, OutputTokens: sum.Output,
		Estimated: sum.Estimated, Unpriced: sum.Unpriced, P50MS: sum.Latency.Percentile(50), P95MS: sum.Latency.Percentile(95)}
	for i, n := range sum.Outcomes {
		if n > 0 && i < len(order.Outcomes) {
			row.Outcomes[order.Outcomes[i]] = n
			row.Requests += n
		}
	}
	row.Failed = row.Outcomes[order.OutcomeFailed]
	if sum.Priced > 0 {
		row.Cost = new(sum.Cost)
	}
	return row
}

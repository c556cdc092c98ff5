package warehouse

import (
	"context"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// usageColumns has the column for each value of order.UsageAsk.By.
var usageColumns = map[string]string{"org": "org", "key": "api_key", "model": "model"}

// sumUsage adds up the matches by name and time slot.
func (s *search) sumUsage(ctx context.Context) (*order.Requests, error) {
	ask := s.q.Usage
	names, err := s.listBusiestNames(ctx)
	if err != nil {
		return nil, err
	}
	sums := record.NewUsageSums(ask, names)
	sel := s.matches.clone()
	priceKeys, err := s.findPriceKeys(ctx, sel)
	if err != nil {
		return nil, err
	}
	name := "''"
	if column := usageColumns[ask.By]; column != "" {
		// The names without a row of their own form one group.
		name = "if(" + column + " IN " + sel.bindTexts(names) + ", toString(" + column + "), NULL)"
	}
	slot := "0"
	if ask.Slot > 0 {
		seconds := "intDiv(ended - " + sel.bind("Int64", s.filter.SlotStart) + ", 1000000000)"
		slot = "least(intDiv(" + seconds + ", " + sel.bind("Int64", ask.Slot) + "), " + sel.bind("Int64", ask.Slots) + ")"
	}
	query := sel.build("toNullable("+name+") AS usage_name, toInt64("+slot+") AS usage_slot, kind, latency, "+priceGroupSQL,
		"GROUP BY usage_name, usage_slot, kind, latency, "+priceKeys)
	var total int64
	err = s.readResult(ctx, query, func(row *clickhouse.Row) {
		group := record.UsageGroup{IsUnnamed: row.Bool()}
		if !group.IsUnnamed {
			group.Name = row.Text()
		}
		group.Slot = int(row.Int64())
		group.Kind = row.Uint8()
		group.Latency = row.Uint16()
		priced := readPriceGroup(row)
		group.Requests = priced.Requests
		group.Charge = s.rows.Charge(&priced)
		sums.Add(&group)
		total += group.Requests
	})
	if err != nil {
		return nil, err
	}
	out := s.rows.Finish()
	if s.q.Who != "" { // The callers tell the control plane whether this is a lookup by name.
		callers, err := s.rankCallers(ctx)
		if err != nil {
			return nil, err
		}
		callers.report(out)
	}
	out.Total = total
	out.Usage = sums.Finish()
	return out, nil
}

// listBusiestNames returns the names with the most matches, and one more than can have rows if there are so many.
func (s *search) listBusiestNames(ctx context.Context) (names []string, err error) {
	column := usageColumns[s.q.Usage.By]
	if column == "" {
		return []string{""}, nil
	}
	sel := s.matches.clone()
	limit := sel.bind("UInt32", record.CountUsageNames(s.q.Usage)+1)
	query := sel.build(column, "GROUP BY "+column+" ORDER BY count() DESC, "+column+" LIMIT "+limit)
	err = s.readResult(ctx, query, func(row *clickhouse.Row) { names = append(names, row.Text()) })
	return names, err
}

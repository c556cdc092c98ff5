package console

import (
	"net/url"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// readUsage asks for usage figures. The query takes the filters of the request list, with since as
// a time, and by, slot and max_age.
func (v *visit) readUsage(query url.Values) (api.Usage, error) {
	return fetch(v, ops.Call(ops.GetUsage).WithQuery(query))
}

// convertUsageToTraffic returns the outcomes in each slot of usage figures, for a traffic chart.
func convertUsageToTraffic(u *api.Usage) *api.Traffic {
	t := &api.Traffic{Since: u.From, Until: u.Until, Slot: u.Slot, Missing: u.Missing, Lost: u.Lost, Models: make([]order.ModelTraffic, 1)}
	for _, row := range u.Rows {
		for outcome, n := range row.Outcomes {
			t.Models[0].Add(outcome, t.Slots(), int(row.At.Sub(u.From).Seconds())/u.Slot, n)
		}
	}
	return t
}

// formatCostOrTokens formats a cost, or the number of tokens if no price is known.
func formatCostOrTokens(cost *float64, inputTokens, outputTokens int64) string {
	if tokens := inputTokens + outputTokens; cost == nil && tokens > 0 {
		return words.Number(tokens) + " tokens"
	}
	return dollars(cost)
}

// dollars formats a cost. An unknown cost is a dash, and a small one is never rounded to zero.
func dollars(cost *float64) string {
	if cost == nil {
		return "–"
	}
	return words.Cost(*cost)
}

package traffic

import (
	"context"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// Served counts the requests that models have answered in a period, in whole or in part.
type Served struct {
	ByOrg        map[string]int64 // "" has the requests without an organization; nil: no gateway has answered
	CompleteFrom time.Time        // from when the gateways that have answered have all records
	HasGaps      bool             // a gateway has not answered, or has lost or left out records
}

// answeredOutcomes are the outcomes with which a caller may have received output.
var answeredOutcomes = []string{order.OutcomeServed, order.OutcomeChanged, order.OutcomeFallback, order.OutcomeCut, order.OutcomeClientGone}

// CountServed finds out whose requests some models have answered, also as a fallback. Without models, it
// counts all of them. The caller holds no lock.
func (c *Service) CountServed(ctx context.Context, models []string, since, until time.Time) (Served, error) {
	var v Served
	if live, _ := c.listSources(time.Time{}); len(live) == 0 && !c.UsesClickHouse() {
		return v, nil
	}
	if len(models) == 0 {
		models = []string{""}
	}
	for _, model := range models {
		ask := order.RequestsAsk{Model: model, Answered: model != "", Since: since, Until: until, Usage: &order.UsageAsk{By: "org", Slots: 1}}
		ask.BudgetMS = defaultBudgetMS
		usage, err := c.sumUsage(ctx, recordQuery{ask: &ask}, c.Cfg.Now())
		if err != nil {
			return v, err
		}
		v.add(usage)
	}
	return v, nil
}

func (v *Served) add(usage *Usage) {
	figures := &usage.Figures
	v.HasGaps = v.HasGaps || figures.Truncated || figures.Lost > 0 || len(figures.Missing) > 0
	if figures.Since.IsZero() {
		return
	}
	v.CompleteFrom = timex.Later(v.CompleteFrom, figures.Since)
	if v.ByOrg == nil {
		v.ByOrg = map[string]int64{}
	}
	for _, row := range figures.Rows {
		for _, outcome := range answeredOutcomes {
			if n := row.Outcomes[outcome]; n > 0 && row.Name != order.DrillOrg {
				v.ByOrg[row.Name] += n
			}
		}
	}
}

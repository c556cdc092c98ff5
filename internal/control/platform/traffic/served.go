package traffic

import (
	"context"
	"time"

	"andon/api"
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

// CountServed finds out whose requests have been answered in a period, also by a fallback. Each question selects a
// model, a version or a change. The caller holds no lock.
func (c *Service) CountServed(ctx context.Context, asks []order.RequestsAsk, since, until time.Time) (Served, error) {
	var v Served
	if !c.hasRecords() {
		return v, nil
	}
	for _, ask := range asks {
		ask.Since = since
		ask.Until = until
		usage, err := c.sumByOrg(ctx, ask)
		if err != nil {
			return v, err
		}
		v.add(usage)
	}
	return v, nil
}

func (c *Service) hasRecords() bool {
	live, _ := c.listSources(time.Time{})
	return len(live) > 0 || c.UsesClickHouse()
}

func (c *Service) sumByOrg(ctx context.Context, ask order.RequestsAsk) (*Usage, error) {
	ask.Usage = &order.UsageAsk{By: "org", Slots: 1}
	ask.BudgetMS = defaultBudgetMS
	return c.sumUsage(ctx, recordQuery{ask: &ask}, c.Cfg.Now())
}

// FindFirstServed returns when the first answered request that matches a question began, or zero. hasOlder reports
// whether records from before it are missing. The caller holds no lock.
func (c *Service) FindFirstServed(ctx context.Context, ask order.RequestsAsk) (first time.Time, hasOlder bool, err error) {
	if !c.hasRecords() {
		return first, false, nil
	}
	ask.Outcomes = answeredOutcomes
	ask.Oldest = true
	ask.Limit = 2 // the smallest page
	ask.BudgetMS = defaultBudgetMS
	page, err := c.list(ctx, recordQuery{ask: &ask, isBrief: true})
	if err != nil || len(page.Requests) == 0 {
		return first, false, err
	}
	oldest := page.Requests[0]
	hasOlder = (page.OlderDeleted || !page.UnreadBefore.IsZero()) && page.Since.After(ask.Since)
	return oldest.At.Add(-time.Duration(oldest.TookMS) * time.Millisecond), hasOlder, nil
}

// CountRestricted counts the requests since a time on which any of some corrections has acted, each request once. It
// returns nil if no records could be read. The caller holds no lock.
func (c *Service) CountRestricted(ctx context.Context, corrections []string, since time.Time) (*api.RestrictedRequests, error) {
	if !c.hasRecords() {
		return nil, nil
	}
	usage, err := c.sumByOrg(ctx, order.RequestsAsk{Correction: corrections[0], OrCorrections: corrections[1:], Since: since})
	if err != nil || usage.Figures.Since.IsZero() {
		return nil, err
	}
	figures := &usage.Figures
	counts := &api.RestrictedRequests{IsIncomplete: hasGaps(figures) || figures.Since.After(since)}
	for _, row := range figures.Rows {
		if !order.ReservedOrg(row.Name) {
			counts.Refused += row.Outcomes[order.OutcomeRefused]
			counts.Ended += row.Outcomes[order.OutcomeCut]
			counts.Moved += row.Outcomes[order.OutcomeFallback] + row.Outcomes[order.OutcomeChanged]
		}
	}
	return counts, nil
}

func hasGaps(figures *api.Usage) bool {
	return figures.Truncated || figures.Lost > 0 || len(figures.Missing) > 0
}

func (v *Served) add(usage *Usage) {
	figures := &usage.Figures
	v.HasGaps = v.HasGaps || hasGaps(figures)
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

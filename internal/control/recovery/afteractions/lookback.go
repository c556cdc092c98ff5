package afteractions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/records/usage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// getCustomerUsage lists everyone who used a model.
func (c *Service) getCustomerUsage(cl *core.Call) (v api.CustomerUsage, err error) {
	query, err := readUsageQuery(cl.Query(), c.Cfg.Now())
	if err != nil {
		return v, err
	}
	names := c.registry.ModelNames()
	var models []string
	if model := cl.Query().Get("model"); model != "" {
		models = slicesx.Union([]string{model, names.ModelMeant(model)})
	}
	table, err := c.readUsage(cl.R.Context(), models, query)
	if err != nil {
		return v, err
	}
	if len(table.Totals) == 0 && len(models) == 1 { // A retired model has rows, but a mistyped name must not read as unused.
		if _, isKnown, _ := names.Find(models[0]); !isKnown {
			return v, core.BadQuery("model", "No gateway serves a model named "+words.QuoteInput(models[0])+", and no request for it was counted in this period. Check the name.", slices.Sorted(maps.Keys(names.Catalog))...)
		}
	}
	v = api.CustomerUsage{Since: table.From, Until: table.Until, Customers: sumByCustomer(table.Totals, query.Orgs != nil)}
	v.Missing = slicesx.Filter(table.Gaps, func(gap api.MissingRecord) bool { return gap.Kind != api.GapNotKept })
	if table.CompleteSince.After(query.Since) {
		v.CompleteSince = table.CompleteSince
	}
	return v, nil
}

// readUsageQuery returns the period and the organization that a request asks for.
func readUsageQuery(given core.Query, now time.Time) (query usage.Query, err error) {
	since, sinceErr := given.Time("since")
	until, untilErr := given.Time("until")
	if err := cmp.Or(sinceErr, untilErr); err != nil {
		return query, err
	}
	end := cmp.Or(until, now)
	query = usage.Query{Since: cmp.Or(since, end.Add(-fleet.LookBackPeriod)), Until: until}
	if !end.After(query.Since) {
		return query, core.BadQuery("until", "The period must end after it starts. Use a later time for until, or an earlier one for since.")
	}
	if org := given.Get("org"); org != "" {
		query.Orgs = []string{org}
	}
	return query, nil
}

// readUsage returns the customers' rows of some models with their deployments and fine-tunes, or of all models.
func (c *Service) readUsage(ctx context.Context, models []string, query usage.Query) (usage.Result, error) {
	query.Models = models
	table, err := c.usage.Sum(ctx, query)
	table.Totals = slices.DeleteFunc(table.Totals, func(row usage.Total) bool { return order.ReservedOrg(row.Org) })
	return table, err
}

// sumByCustomer adds up rows for each organization or each API key, the most requests first.
func sumByCustomer(rows []usage.Total, byKey bool) (totals []api.CustomerTotal) {
	slices.SortFunc(rows, func(a, b usage.Total) int {
		return cmp.Or(cmp.Compare(a.Org, b.Org), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Version, b.Version))
	})
	for i, row := range rows {
		isNewOrg := i == 0 || row.Org != rows[i-1].Org
		isNewKey := isNewOrg || row.Key != rows[i-1].Key
		switch {
		case byKey && isNewKey:
			totals = append(totals, api.CustomerTotal{Org: row.Org, Key: row.Key})
		case isNewOrg:
			totals = append(totals, api.CustomerTotal{Org: row.Org})
		}
		total := &totals[len(totals)-1]
		total.Requests += row.Requests
		total.Served += row.Served
		if isNewKey && row.Key != "" {
			total.Keys++
		}
		if version := cmp.Or(row.ServedVersion, row.Version); row.Served > 0 && version != "" {
			total.Versions = slicesx.AppendUnique(total.Versions, version)
		}
	}
	slices.SortStableFunc(totals, func(a, b api.CustomerTotal) int { return cmp.Compare(b.Requests, a.Requests) })
	return totals
}

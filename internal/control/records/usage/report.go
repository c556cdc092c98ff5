package usage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// getCustomerUsage lists who has used what, and at what cost.
func (c *Service) getCustomerUsage(cl *core.Call) (v api.CustomerUsage, err error) {
	query, err := readReportQuery(cl.Query(), c.Cfg.Now())
	if err != nil {
		return v, err
	}
	by, err := readGrouping(cl.Query().Get("by"), query.Orgs != nil)
	if err != nil {
		return v, err
	}
	names := c.registry.ModelNames()
	if model := cl.Query().Get("model"); model != "" {
		query.Models = slicesx.Union([]string{model, names.ModelMeant(model)})
	}
	table, err := c.SumCustomers(cl.R.Context(), query)
	if err != nil {
		return v, err
	}
	if len(table.Totals) == 0 && len(query.Models) == 1 { // A retired model has rows, but a mistyped name must not read as unused.
		if _, isKnown, _ := names.Find(query.Models[0]); !isKnown {
			detail := "No gateway serves a model named " + words.QuoteInput(query.Models[0]) + ", and no request for it was counted in this period. Check the name."
			return v, core.BadQuery("model", detail, slices.Sorted(maps.Keys(names.Catalog))...)
		}
	}
	by.isOfOneModel = query.Models != nil
	v = api.CustomerUsage{Since: table.From, Until: table.Until, Customers: groupRows(table.Totals, by)}
	if all := groupRows(table.Totals, grouping{isOfOneModel: by.isOfOneModel}); len(all) > 0 {
		v.Total = all[0]
	}
	v.Days = slicesx.Map(table.Days, func(d Day) api.DayTotal {
		return api.DayTotal{Day: d.Start, Requests: d.Requests, Tokens: d.Input + d.Output, Cost: float64(d.Millionths) / 1e6}
	})
	v.Missing = slicesx.Filter(table.Gaps, func(gap api.MissingRecord) bool { return gap.Kind != api.GapNotKept })
	if table.CompleteSince.After(query.Since) {
		v.CompleteSince = table.CompleteSince
	}
	return v, nil
}

// readReportQuery returns the period and the organization that a request asks for.
func readReportQuery(given core.Query, now time.Time) (query Query, err error) {
	since, sinceErr := given.Time("since")
	until, untilErr := given.Time("until")
	if err := cmp.Or(sinceErr, untilErr); err != nil {
		return query, err
	}
	end := cmp.Or(until, now)
	query = Query{Since: cmp.Or(since, end.Add(-fleet.LookBackPeriod)), Until: until, ByDay: true}
	if org := given.Get("org"); org != "" {
		query.Orgs = []string{org}
	}
	month := given.Get("month")
	switch {
	case month != "" && !cmp.Or(since, until).IsZero():
		return query, core.BadQuery("month", "Give either a month, or the start and the end of a period.")
	case month != "":
		return selectMonth(query, month, now)
	case !end.After(query.Since):
		return query, core.BadQuery("until", "The period must end after it starts. Use a later time for until, or an earlier one for since.")
	}
	return query, nil
}

// selectMonth limits a query to a calendar month in UTC.
func selectMonth(query Query, month string, now time.Time) (Query, error) {
	start, err := time.Parse(correction.MonthLayout, month)
	if err != nil {
		return query, core.BadQuery("month", words.QuoteInput(month)+" is not a month. Write it like "+correction.NameMonth(now)+".")
	}
	if start.After(now) {
		return query, core.BadQuery("month", "The month "+month+" has not begun. The current month is "+correction.NameMonth(now)+".")
	}
	query.Since = start
	query.SkipsEarlierBuckets = true
	if end := correction.FindMonthEnd(start); !end.After(now) {
		query.Until = end.Add(-time.Millisecond)
	}
	return query, nil
}

// grouping says what the rows of a report have in common. A row for an API key also names its organization.
type grouping struct {
	Org, Key, Model bool

	isOfOneModel bool // The report has no rows of other models.
}

// readGrouping parses a list such as "org,model". By default, a report on one organization is by API key.
func readGrouping(list string, isOneOrg bool) (by grouping, err error) {
	if list == "" {
		return grouping{Org: true, Key: isOneOrg}, nil
	}
	for name := range strings.SplitSeq(list, ",") {
		switch strings.TrimSpace(name) {
		case "org":
			by.Org = true
		case "key":
			by.Org = true
			by.Key = true
		case "model":
			by.Model = true
		default:
			return by, core.BadQuery("by", "A report cannot be grouped by "+words.QuoteInput(name)+". Use org, key or model, or several with commas.", "org", "key", "model")
		}
	}
	return by, nil
}

// SumCustomers is Sum without Andon's own test requests.
func (c *Service) SumCustomers(ctx context.Context, query Query) (Result, error) {
	table, err := c.Sum(ctx, query)
	table.Totals = slices.DeleteFunc(table.Totals, func(row Total) bool { return order.ReservedOrg(row.Org) })
	return table, err
}

// group is one row of a report while it is added up.
type group struct {
	api.CustomerTotal
	cost Cost
}

// groupRows adds up rows. The most expensive sum comes first, and then the one with the most requests.
func groupRows(rows []Total, by grouping) []api.CustomerTotal {
	type groupName struct{ org, key, model string }
	type keyInGroup struct {
		group    int
		org, key string
	}
	var groups []group
	positions := map[groupName]int{}
	countedKeys := map[keyInGroup]bool{}
	for i := range rows {
		row := &rows[i]
		var name groupName
		if by.Org {
			name.org = row.Org
		}
		if by.Key {
			name.key = row.Key
		}
		if by.Model {
			name.model = cmp.Or(row.Derivative, row.Model)
		}
		position, isKnown := positions[name]
		if !isKnown {
			position = len(groups)
			positions[name] = position
			groups = append(groups, group{Org: name.org, Key: name.key, Model: name.model})
		}
		g := &groups[position]
		g.addRow(row)
		if !by.Model && !by.isOfOneModel { // The row of their fallback is in the same group.
			g.Requests -= row.Moved
		}
		if key := (keyInGroup{position, row.Org, row.Key}); row.Key != "" && !countedKeys[key] {
			countedKeys[key] = true
			g.Keys++
		}
	}
	slices.SortFunc(groups, func(a, b group) int {
		return cmp.Or(cmp.Compare(b.cost.Millionths, a.cost.Millionths), cmp.Compare(b.Requests, a.Requests),
			strings.Compare(a.Org, b.Org), strings.Compare(a.Key, b.Key), strings.Compare(a.Model, b.Model))
	})
	return slicesx.Map(groups, group.finish)
}

func (g *group) addRow(row *Total) {
	g.Requests += row.Requests
	g.Served += row.Served
	g.cost.Add(row.Cost)
	if version := cmp.Or(row.ServedVersion, row.Version); row.Served > 0 && version != "" {
		g.Versions = slicesx.AppendUnique(g.Versions, version)
	}
}

func (g group) finish() api.CustomerTotal {
	total := g.CustomerTotal
	total.InputTokens = g.cost.Input
	total.OutputTokens = g.cost.Output
	total.Cost = g.cost.Dollars()
	total.Estimated = g.cost.Estimated
	total.Unpriced = g.cost.Unpriced
	slices.Sort(total.Versions)
	return total
}

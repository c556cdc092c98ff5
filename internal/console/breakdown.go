package console

import (
	"cmp"
	"maps"
	"net/url"
	"slices"

	"andon/api"
)

const maxBreakdownRows = 10

// breakdownChoices are the values of the parameter by. Each is also the name of a filter of the Requests page.
var breakdownChoices = []choice{{"", "Total"}, {"model", "By model"}, {"org", "By customer"}}

// trafficBreakdown is a card's traffic for each model or customer, the busiest or the most expensive first.
type trafficBreakdown struct {
	Noun      string
	Rows      []breakdownRow
	Omitted   int
	All       string // the address of the report with every row
	Truncated bool
	Missing   []api.MissingRecord // beyond those that the card names
}

type breakdownRow struct {
	api.UsageRow
	Link    string // to its requests; "" if they had no name
	Share   float64
	Refused int64
}

// ErrorRate returns the share of the requests that failed.
func (r breakdownRow) ErrorRate() float64 { return float64(r.Failed) / float64(max(1, r.Requests)) }

// Latency returns the 95th percentile, or a dash if no request was served.
func (r breakdownRow) Latency() string {
	if r.P95MS == 0 {
		return "–"
	}
	return abbreviateLatency(float64(r.P95MS))
}

// addBreakdown offers the breakdowns of the requests that match a usage query, and reads the selected one.
func (card *trafficCard) addBreakdown(v *visit, query url.Values) {
	for _, c := range breakdownChoices {
		if c.Value == card.By || query.Get(c.Value) == "" { // A filter would leave only one row.
			card.Breakdowns = append(card.Breakdowns, c)
		}
	}
	if card.By == "" {
		return
	}
	query = maps.Clone(query)
	query.Del("slot")
	query.Set("by", card.By)
	usage, err := v.readUsage(query)
	if err != nil {
		card.Warnings = append(card.Warnings, "The breakdown is unavailable. "+explainUnavailable(err))
		return
	}
	query.Del("by")
	query.Del("max_age")
	query.Set("since", card.Since)
	if card.Selected == "spend" {
		usage.Rows = slices.Clone(usage.Rows) // Other visits may share the answer.
		slices.SortStableFunc(usage.Rows, func(a, b api.UsageRow) int { return cmp.Compare(*cmp.Or(b.Cost, new(0.0)), *cmp.Or(a.Cost, new(0.0))) })
	}
	all := linkToReport(query, card.By)
	card.Breakdown = newBreakdown(&usage, card.By, query)
	card.Breakdown.All = all
	card.Breakdown.Missing = subtractMissing(usage.Missing, card.Missing)
}

// linkToReport returns the address of the usage report for a filter of requests. by may be empty.
func linkToReport(filter url.Values, by string) string {
	query := url.Values{}
	for name, value := range map[string]string{"model": filter.Get("model"), "org": filter.Get("org"), "since": filter.Get("since"), "until": filter.Get("until"), "by": by} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return addQuery("/customers", query)
}

// newBreakdown links each row to the Requests page, with the row's name added to filter.
func newBreakdown(usage *api.Usage, by string, filter url.Values) *trafficBreakdown {
	shown := usage.Rows[:min(len(usage.Rows), maxBreakdownRows)]
	breakdown := &trafficBreakdown{Noun: "model", Omitted: len(usage.Rows) - len(shown), Truncated: usage.Truncated}
	if by == "org" {
		breakdown.Noun = "customer"
	}
	for _, figures := range shown {
		row := breakdownRow{UsageRow: figures, Share: float64(figures.Requests) / float64(max(1, usage.Total.Requests))}
		for _, outcome := range refusedGroup.outcomes {
			row.Refused += figures.Outcomes[outcome]
		}
		if row.Name != "" {
			filter.Set(by, row.Name)
			row.Link = addQuery("/requests", filter)
		}
		breakdown.Rows = append(breakdown.Rows, row)
	}
	return breakdown
}

package console

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/spend/reportfile"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// customersPerPage is the number of rows on a page of customers.
const customersPerPage = 200

// customerFilters names the page's parameters, which are also the flags of its command.
var customerFilters = []string{"model", "org", "month", "since", "until", "by"}

// customerUsageData is the page that lists who has used what, and at what cost.
type customerUsageData struct {
	Query  url.Values // the filters
	Usage  api.CustomerUsage
	Rows   []api.CustomerTotal
	Next   string // the address of the next page, or ""
	Export string
	Months []choice   // the periods that can be selected
	Chart  *timeChart // nil: the period has no requests
	Wrong  string     // why the filters are invalid
}

// LinkWith returns the page's address with one more parameter.
func (d *customerUsageData) LinkWith(name, value string) string {
	query := maps.Clone(d.Query)
	query.Set(name, value)
	return addQuery("/customers", query)
}

// groupings are the values of the parameter by.
var groupings = []choice{{"org", "Organization"}, {"key", "API key"}, {"model", "Model"}, {"org,model", "Organization and model"}}

// ListGroupings returns what the rows can be grouped by.
func (*customerUsageData) ListGroupings() []choice { return groupings }

// LinkToOrg returns the address of the report on one organization's API keys.
func (d *customerUsageData) LinkToOrg(org string) string {
	query := maps.Clone(d.Query)
	query.Set("org", org)
	query.Del("by")
	return addQuery("/customers", query)
}

// LinkToFile returns the address of the report as a CSV file.
func (d *customerUsageData) LinkToFile() string { return d.LinkWith("format", "csv") }

// MeasureShare returns a row's part of the total spend, or of all requests if nothing was spent.
func (d *customerUsageData) MeasureShare(row api.CustomerTotal) float64 {
	total := &d.Usage.Total
	if total.Cost == nil || *total.Cost == 0 {
		return float64(row.Requests) / float64(max(1, total.Requests))
	}
	return *cmp.Or(row.Cost, new(0.0)) / *total.Cost
}

// listMonths returns the months for which totals are kept, newest first.
func listMonths(now time.Time) []choice {
	months := []choice{{"", "Last 30 days"}}
	for i := range 13 {
		month := correction.FindMonthStart(now).AddDate(0, -i, 0)
		months = append(months, choice{correction.NameMonth(month), month.Format("January 2006")})
	}
	return months
}

// newDayChart draws the spend of each day, or the tokens if nothing was spent.
func newDayChart(usage *api.CustomerUsage) *timeChart {
	const day, maxDays = 24 * time.Hour, 400
	if len(usage.Days) == 0 {
		return nil
	}
	last := usage.Until.Truncate(day)
	first := timex.Later(usage.Since.Truncate(day), last.Add(-maxDays*day))
	first = timex.Earlier(first, last.Add(-day)) // A line needs two points.
	spend := make([]float64, last.Sub(first)/day+1)
	tokens := make([]float64, len(spend))
	for _, total := range usage.Days {
		if at := int(total.Day.Sub(first) / day); at >= 0 && at < len(spend) {
			spend[at] = total.Cost
			tokens[at] = float64(total.Tokens)
		}
	}
	if slices.Max(spend) == 0 {
		return newLineChart("Tokens per day", first, day, abbreviateCount, nil, chartSeries{"", tokens})
	}
	chart := newLineChart("Spend per day", first, day, func(n float64) string { return "$" + abbreviateCount(n) }, nil, chartSeries{"", spend})
	chart.formatExact = func(n float64) string { return dollars(&n) }
	return chart
}

// Command returns the command that shows the same in a terminal.
func (d *customerUsageData) Command() string {
	args := []string{"callers", "usage"}
	for _, name := range customerFilters {
		if d.Query.Has(name) {
			args = append(args, "--"+name, d.Query.Get(name))
		}
	}
	return words.Command(args...)
}

// DescribeGaps says what the totals may omit. Unlike a search, they include what these gateways reported earlier.
func (d *customerUsageData) DescribeGaps() (sentences []string) {
	for i, gap := range d.Usage.Missing {
		if i == mostLacks {
			others := words.Plural(int64(len(d.Usage.Missing)-i), "other gap")
			return append(sentences, "The totals have "+others+", which the export lists.")
		}
		when := ""
		if !gap.Until.IsZero() {
			when = " before " + gap.Until.UTC().Format("2 Jan 2006, 15:04:05 UTC")
		}
		sentences = append(sentences, "The totals may omit some requests from gateway "+gap.Gateway+when+", because "+gap.Why+".")
	}
	return sentences
}

// showCustomerUsage shows who has used what, or sends that as a CSV file.
func (v *visit) showCustomerUsage() error {
	given := v.r.URL.Query()
	d := &customerUsageData{Query: url.Values{}, Months: listMonths(v.Now())}
	for _, name := range customerFilters {
		if value := strings.TrimSpace(given.Get(name)); value != "" {
			d.Query.Set(name, value)
		}
	}
	if d.Query.Has("month") { // The form also sends the period that the page had before.
		d.Query.Del("since")
		d.Query.Del("until")
	}
	query := maps.Clone(d.Query)
	for _, name := range []string{"since", "until"} {
		if ago, err := correction.ParseDuration(query.Get(name)); err == nil && ago > 0 {
			query.Set(name, v.Now().Add(-time.Duration(ago)).UTC().Format(time.RFC3339))
		}
	}
	counts, err := v.briefCounts()
	if err != nil {
		return err
	}
	request := ops.Call(ops.GetCustomerUsage).WithQuery(query)
	d.Export = request.Message.URL()
	d.Usage, err = fetch(v, request)
	status := http.StatusOK
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusBadRequest {
		status = p.Status
		d.Wrong = p.Detail
	} else if err != nil {
		return err
	}
	if given.Get("format") == "csv" && d.Wrong == "" {
		v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		v.w.Header().Set("Content-Disposition", `attachment; filename="usage.csv"`)
		_, err := v.w.Write(reportfile.Encode(d.Usage.Customers))
		return err
	}
	d.Chart = newDayChart(&d.Usage)
	total := len(d.Usage.Customers)
	first, _ := strconv.Atoi(given.Get("after")) // Anything but a number shows the first page.
	first = min(max(first, 0), total)
	end := min(first+customersPerPage, total)
	d.Rows = d.Usage.Customers[first:end]
	if end < total {
		d.Next = d.LinkWith("after", strconv.Itoa(end))
	}
	return v.around(status, "customer-usage", "requests", "Usage and spend", counts, d)
}

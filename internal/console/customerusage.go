package console

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// customersPerPage is the number of rows on a page of customers.
const customersPerPage = 200

// customerFilters names the page's parameters, which are also the flags of its command.
var customerFilters = []string{"model", "org", "since", "until"}

// customerUsageData is the page that lists who used a model.
type customerUsageData struct {
	Query  url.Values // the filters
	Usage  api.CustomerUsage
	Rows   []api.CustomerTotal
	Next   string // the address of the next page, or ""
	Export string
	Wrong  string // why the filters are invalid
}

// LinkWith returns the page's address with one more parameter.
func (d *customerUsageData) LinkWith(name, value string) string {
	query := maps.Clone(d.Query)
	query.Set(name, value)
	return addQuery("/customers", query)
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

// showCustomerUsage shows who used a model.
func (v *visit) showCustomerUsage() error {
	given := v.r.URL.Query()
	d := &customerUsageData{Query: url.Values{}}
	for _, name := range customerFilters {
		if value := strings.TrimSpace(given.Get(name)); value != "" {
			d.Query.Set(name, value)
		}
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
	total := len(d.Usage.Customers)
	first, _ := strconv.Atoi(given.Get("after")) // Anything but a number shows the first page.
	first = min(max(first, 0), total)
	end := min(first+customersPerPage, total)
	d.Rows = d.Usage.Customers[first:end]
	if end < total {
		d.Next = d.LinkWith("after", strconv.Itoa(end))
	}
	return v.around(status, "customer-usage", "requests", "Usage by customer", counts, d)
}

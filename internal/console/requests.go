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
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

func requestRoutes() []route {
	return []route{
		{"GET /customers", (*visit).showCustomerUsage},
		{"GET /requests", (*visit).requests},
		{"GET /requests/{id}", (*visit).requests},
	}
}

// periodOf returns the period of a page, given as one of the offered ones, another length or a
// time. It returns its value in addresses, and its beginning.
func periodOf(text string, now time.Time) (value string, since time.Time) {
	if at, err := time.Parse(time.RFC3339, text); err == nil && at.Before(now) {
		return text, at.UTC()
	}
	if d, err := correction.ParseDuration(text); err == nil && d > 0 {
		return text, now.Add(-time.Duration(d))
	}
	return "1h", now.Add(-time.Hour)
}

// requestFilter is what the page's address asks for.
type requestFilter struct {
	Model, Org, Who, Outcome, Correction, Trace, Since, Until, After string
	Change, Version, Tool                                            string
	Mark                                                             string
	Chart                                                            string // the selected summary figure
	By                                                               string // the selected breakdown
}

// link returns the page's address with some of its parameters changed: pairs of name and value.
func (f requestFilter) link(changes ...string) string {
	q := url.Values{"after": {f.After}, "chart": {f.Chart}, "by": {f.By}}
	for name, value := range f.Given() {
		q.Set(name, value)
	}
	for i := 0; i+1 < len(changes); i += 2 {
		q.Set(changes[i], changes[i+1])
	}
	for name := range q {
		if q.Get(name) == "" {
			q.Del(name)
		}
	}
	if len(q) == 0 {
		return "/requests"
	}
	return "/requests?" + q.Encode()
}

// Given returns the parameters that are set, by name.
func (f requestFilter) Given() map[string]string {
	given := map[string]string{}
	for name, value := range map[string]string{"model": f.Model, "org": f.Org, "who": f.Who, "outcome": f.Outcome, "correction": f.Correction,
		"change": f.Change, "version": f.Version, "mark": f.Mark, "tool": f.Tool, "trace_id": f.Trace, "since": f.Since, "until": f.Until} {
		if value != "" {
			given[name] = value
		}
	}
	return given
}

// Offered reports whether the period is one of those that the page offers.
func (f requestFilter) Offered() bool {
	return slices.Contains(new(trafficCard).Ranges(), f.Since)
}

// ask returns the filter as a question to the API.
func (f requestFilter) ask(since time.Time) url.Values {
	q := url.Values{"after": {f.After}}
	for name, value := range f.Given() {
		q.Set(name, value)
	}
	q.Set("since", since.UTC().Format(time.RFC3339))
	return q
}

type requestsData struct {
	requestFilter
	Period      string // in words, if the filter has an end
	Wrong       string // why the filter was rejected
	Models      []string
	Corrections []api.Correction // the newest ones, and those that the list names
	Export      string           // the address that downloads all matching requests
	Budget      string           // seconds for the list, if the reader has asked for a longer search
	Every       int              // seconds until the page is read again

	List          api.RequestList
	Rows          []requestRow
	Card          *trafficCard
	RecordedSince time.Time // from then on, the totals include all requests

	Open    *requestDetail
	Callers requestCallers
	APIKey  *api.Key // the key that the filter names, if Andon has issued it

	isLongPeriod bool // ClickHouse has searched several days.
}

// OfferedMonths reports whether the period is one of those that the page offers with ClickHouse.
func (d *requestsData) OfferedMonths() bool {
	return d.List.FromClickHouse && slices.Contains(d.Card.Ranges(), d.Since)
}

// Application returns the application that APIKey belongs to, or "".
func (d *requestsData) Application() string { return findApplication(*d.APIKey) }

// listEvery returns after how many seconds an open page reads the list again. Each list is a question
// to every gateway, so a large fleet is asked less often.
func listEvery(gateways int) int {
	if gateways > 32 {
		return 10
	}
	return 5
}

const requestsPerPage = 25

// requests shows the totals and the list of recorded requests, and the details of one.
func (v *visit) requests() error {
	q := v.r.URL.Query()
	value := func(name string) string { return strings.TrimSpace(q.Get(name)) }
	d := &requestsData{Model: q.Get("model"), Org: q.Get("org"), Who: value("who"), Outcome: value("outcome"),
		Correction: value("correction"), Trace: value("trace_id"), Since: cmp.Or(value("since"), "1h"), Until: value("until"),
		After: value("after"), Chart: value("chart"), By: value("by"), Change: value("change"), Version: value("version")}
	d.Budget = value("budget")
	d.Mark = value("mark")
	if value("declined") == "true" {
		d.Mark = string(mark.Declined)
	}
	d.Tool = value("tool")
	if _, isMark := mark.Mark(d.Outcome).Find(); isMark { // The form offers the marks among the outcomes.
		d.Mark = d.Outcome
		d.Outcome = ""
	}
	if plain := v.replaceSecrets(d.Who); plain != d.Who { // Otherwise every link on the page would repeat the secret.
		return v.goTo(d.link("who", plain))
	}
	if d.Change != "" && value("since") == "" && v.r.PathValue("id") == "" {
		return v.goTo(d.link("since", cmp.Or(v.findStartOfChange(d.Change), d.Since)))
	}
	if isID(kinds.APIKey, d.Who) {
		d.APIKey, _ = fetchPointer(v, ops.Call(ops.GetKey, d.Who)) // A proxy can name keys that Andon has not issued.
	}
	o, err := v.briefCounts()
	if err != nil {
		return err
	}
	d.Every = listEvery(len(o.Points))
	models, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	for _, m := range models.Models {
		d.Models = append(d.Models, m.Name)
	}
	if d.Model != "" {
		d.Models = slicesx.AppendUnique(d.Models, d.Model)
	}
	status := http.StatusOK
	err = d.read(v, cmp.Or(v.r.PathValue("id"), value("id")))
	if held, ok := errors.AsType[*stillHeldError](err); ok {
		return v.goTo("/holds?hold=" + url.QueryEscape(held.hold))
	}
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusBadRequest {
		status, d.Wrong = http.StatusBadRequest, p.Detail
	} else if err != nil {
		return err
	}
	if isID(kinds.Request, d.Who) && d.Open == nil && len(d.Rows) == 0 && d.Wrong == "" { // The other filters may hide it.
		return v.goTo(kinds.Request.Link(d.Who))
	}
	return v.around(status, "requests", "requests", "Requests", o, d)
}

// read fills in everything that depends on the filter. id is the open request, if there is one.
func (d *requestsData) read(v *visit, id string) (err error) {
	if d.Card, err = v.newTrafficCard(nil); err != nil {
		return err
	}
	d.Card.filters, d.Card.NameMarkers = d.Given(), true
	since := d.Card.start
	until := v.Now()
	if d.Until != "" {
		end, err := time.Parse(time.RFC3339, d.Until)
		if err != nil {
			return problem("invalid_query", "The end of the period must be a time such as 2027-01-31T12:00:00Z.")
		}
		d.Period = describePeriod(since, end, v.Now())
		if end.Before(until) {
			until = end
		}
	}
	slot := chooseRequestSlot(until.Sub(since))
	if d.Offered() { // The list then covers the same time as the chart.
		since = since.Truncate(slot)
	}
	query := d.ask(since)
	export := maps.Clone(query)
	export.Del("after")
	d.Export = ops.Call(ops.ListRequests).With("format", "jsonl").WithQuery(export).Message.URL()
	if v.again() { // Open pages share the results, so that more of them do not cost the gateways more.
		query.Set("max_age", strconv.Itoa(d.Every-1))
	}
	listQuery := maps.Clone(query)
	listQuery.Set("limit", strconv.Itoa(requestsPerPage))
	if id != "" { // The page then names the callers with the same result instead.
		listQuery.Set("brief", "true")
	}
	d.List, err = fetch(v, ops.Call(ops.ListRequests).WithQuery(listQuery).With("budget", d.Budget))
	if err != nil {
		return err
	}
	d.Card.hasMonths = d.List.FromClickHouse
	d.isLongPeriod = d.List.FromClickHouse && until.Sub(since) > 48*time.Hour
	if d.List.FromClickHouse && d.Budget != "" { // Otherwise the chart of a long period could never be complete.
		query.Set("budget", d.Budget)
	}
	query.Del("after")
	query.Set("slot", strconv.Itoa(int(slot.Seconds())))
	if err := d.readTotals(v, query); err != nil {
		return err
	}
	if d.Who == "" { // The audit log would record another lookup of a name.
		d.Card.addBreakdown(v, query)
	}
	d.finishChart(v, query, until)
	if id == "" && len(d.List.Requests) == 1 && d.List.Requests[0].ID == d.Who {
		id = d.Who
	}
	for _, r := range d.List.Requests {
		// The list stands still while a request is open.
		link := requestLink(r.ID, d.link("after", cmp.Or(d.After, above(d.List.Requests[0].Place())), "budget", d.Budget))
		d.Rows = append(d.Rows, requestRow{RecordedRequest: r, Why: why(&r, d.List.Corrections), Link: link, Selected: r.ID == id})
	}
	if id == "" {
		d.setCallers("Top callers", &d.List)
		return nil
	}
	return d.openRequest(v, id, since)
}

// readTotals adds the summary figures and the chart of the requests that match the filter.
func (d *requestsData) readTotals(v *visit, query url.Values) error {
	usage, err := v.readUsage(query)
	if err != nil {
		return err
	}
	request := ops.Call(ops.ListCorrections).With("order", "newest").With("brief", "true").With("limit", "20")
	newest, err := fetch(v, request)
	if err != nil {
		return err
	}
	for _, c := range slices.Concat(newest.Corrections, d.List.Corrections) {
		if findCorrectionByID(d.Corrections, c.ID) == nil {
			d.Corrections = append(d.Corrections, c)
		}
	}
	d.Card.Corrections = slicesx.Filter(d.Corrections, func(c api.Correction) bool {
		if d.Correction != "" {
			return c.ID == d.Correction
		}
		return d.Model == "" || len(c.Scope.Models) == 0 || slices.Contains(c.Scope.Models, d.Model) || findCorrectionByID(d.List.Corrections, c.ID) != nil
	})
	d.RecordedSince = usage.Since
	d.Card.addTraffic(convertUsageToTraffic(&usage))
	d.Card.addUsage(&usage)
	return nil
}

func chooseRequestSlot(period time.Duration) time.Duration {
	return min(roundUpInterval(period/(maxBars-1)), 24*time.Hour)
}

// zoomToData redraws the chart with shorter slots if its data begins late.
func (d *requestsData) zoomToData(v *visit, query url.Values, until time.Time) {
	start, ok := d.Card.Chart.findZoomStart()
	slot := chooseRequestSlot(until.Sub(start))
	if !ok || slot >= d.Card.Chart.slot || d.Who != "" { // The audit log would record a second lookup of a name.
		return
	}
	query.Set("since", start.UTC().Format(time.RFC3339))
	query.Set("slot", strconv.Itoa(int(slot.Seconds())))
	if usage, err := v.readUsage(query); err == nil {
		d.Card.drawTraffic(convertUsageToTraffic(&usage))
		d.Card.drawUsage(&usage)
	}
}

// finishChart fits the chart to its data and links it to the page's filter.
func (d *requestsData) finishChart(v *visit, query url.Values, until time.Time) {
	for range maxZooms {
		d.zoomToData(v, query, until)
	}
	d.Card.HideChart = d.Until != "" && d.Card.Chart.slots == 1
	filter := url.Values{}
	for name, value := range d.Given() {
		filter.Set(name, value)
	}
	d.Card.linkChart(filter)
	d.Card.Chart.Height = 124
}

// requestLink returns the address of a request, with the parameters of the list's address.
func requestLink(id, list string) string {
	return kinds.Request.Link(id) + strings.TrimPrefix(list, "/requests")
}

// With returns the address of the first page with one parameter changed.
func (d *requestsData) With(name, value string) string { return d.link("after", "", name, value) }

// IsLongSearch reports whether the page costs too much to be read again every few seconds.
func (d *requestsData) IsLongSearch() bool {
	return d.Budget != "" || d.isLongPeriod || !d.List.UnreadBefore.IsZero()
}

// MaxBudget returns the seconds of the longest search.
func (d *requestsData) MaxBudget() string { return strconv.Itoa(int(order.MaxSearchBudget.Seconds())) }

// NextLink returns the address of the next page of the same search.
func (d *requestsData) NextLink() string { return d.link("after", d.List.Next, "budget", d.Budget) }

// UnreadLink returns the address of the period that the search did not reach.
func (d *requestsData) UnreadLink() string {
	return d.link("after", "", "until", d.List.UnreadBefore.UTC().Format(time.RFC3339Nano), "budget", d.Budget)
}

// CloseLink returns the address of the list without the open request.
func (d *requestsData) CloseLink() string {
	if d.Who == d.Open.ID {
		return d.With("who", "")
	}
	return d.With("after", "")
}

// Latency formats a duration in milliseconds.
func (d *requestsData) Latency(ms int64) string { return abbreviateLatency(float64(max(ms, 1))) }

// UpperBoundNote explains why the list of a change is not exact.
func (d *requestsData) UpperBoundNote() string { return change.UpperBoundNote }

// Outcomes returns the choices of the outcome filter.
func (d *requestsData) Outcomes() []requestOutcome { return requestOutcomes }

// above returns the place right before a request: a page that continues there begins with it, also
// after newer ones have come.
func above(p order.RequestPlace) string { return strconv.FormatInt(p.At.UnixNano()+1, 10) + "/" }

// Command returns the command that shows the same in a terminal.
func (d *requestsData) Command() string {
	if d.Open != nil {
		return words.Command("explain", d.Open.ID)
	}
	args := []string{"requests", "list"}
	if d.Who != "" {
		args = append(args, words.Bare("user", d.Who))
	}
	for _, f := range [][2]string{{"--model", d.Model}, {"--org", d.Org}, {"--outcome", d.Outcome}, {"--correction", d.Correction},
		{"--change", d.Change}, {"--version", d.Version}, {"--tool", d.Tool}, {"--trace", d.Trace}, {"--since", d.Since}, {"--until", d.Until}} {
		if f[1] != "" {
			args = append(args, f[0], f[1])
		}
	}
	if d.Mark != "" {
		args = append(args, "--mark", d.Mark)
	}
	if d.Budget != "" {
		args = append(args, "--budget", d.Budget+"s")
	}
	return words.Command(args...)
}

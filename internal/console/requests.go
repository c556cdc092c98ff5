package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/order"
)

// span is a period that the pages about traffic offer.
type span struct {
	Value, Says string
	Long        time.Duration
}

var periods = []span{{"1h", "last hour", time.Hour}, {"6h", "last 6 h", 6 * time.Hour}, {"24h", "last 24 h", 24 * time.Hour}, {"168h", "last 7 days", 7 * 24 * time.Hour}}

// periodOf returns the period of a page, given as one of the offered ones, another length or a
// time. It returns its value in addresses, and its beginning.
func periodOf(text string, now time.Time) (value string, since time.Time) {
	if at, err := time.Parse(time.RFC3339, text); err == nil && at.Before(now) {
		return text, at.UTC()
	}
	if d, err := correction.ParseDuration(text); err == nil && d > 0 {
		return text, now.Add(-time.Duration(d))
	}
	return periods[0].Value, now.Add(-periods[0].Long)
}

// requestFilter is what the page's address asks for.
type requestFilter struct {
	Model, Org, Who, Outcome, Correction, Trace, Since, After string
}

// link returns the page's address with some of its parameters changed: pairs of name and value.
func (f requestFilter) link(changes ...string) string {
	q := url.Values{"after": {f.After}}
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
	for name, value := range map[string]string{"model": f.Model, "org": f.Org, "who": f.Who, "outcome": f.Outcome, "correction": f.Correction, "trace_id": f.Trace, "since": f.Since} {
		if value != "" {
			given[name] = value
		}
	}
	return given
}

// Offered reports whether the period is one of those that the page offers.
func (f requestFilter) Offered() bool {
	return slices.ContainsFunc(periods, func(p span) bool { return p.Value == f.Since })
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

// requestRow is a request in the list.
type requestRow struct {
	order.RecordedRequest
	Why      string // in words; "" if it was served as asked
	Link     string // the page with its details
	Selected bool
}

// callerRow is who made some of the requests.
type callerRow struct {
	order.RequestCaller
	Part float64 // of the one with the most requests, 0 to 100
	Link string
}

type requestsData struct {
	requestFilter
	List    api.RequestList
	Rows    []requestRow
	Models  []string
	Periods []span
	Chart   *chart
	Begins  time.Time // of the chart
	Live    string    // address of the newest requests
	Older   string
	Every   int // seconds until the page is read again

	One      *requestRow // whose details are shown
	Decision *order.Decision
	Restrict string // address on which its caller can be restricted

	By          []callerRow // who did the same, or made the requests in the list
	BySays      string
	Others      int64  // callers that are not named
	RestrictAll string // address on which they can be restricted
	Command     string
}

// listEvery returns after how many seconds an open page reads the list again. Each list is a question
// to every gateway, so a large fleet is asked less often.
func listEvery(gateways int) int {
	if gateways > 32 {
		return 10
	}
	return 5
}

const mostNamed = 8 // callers that the page names

// requests lists what became of requests, and who made them.
func (v *visit) requests() error {
	q := v.r.URL.Query()
	now := v.Now().UTC()
	d := &requestsData{Periods: periods, requestFilter: requestFilter{Model: q.Get("model"), Org: q.Get("org"), Who: strings.TrimSpace(q.Get("who")), Outcome: q.Get("outcome"), Correction: q.Get("correction"), After: q.Get("after")}}
	d.Trace = strings.TrimSpace(q.Get("trace_id"))
	o, err := v.briefCounts()
	if err != nil {
		return err
	}
	d.Every = listEvery(len(o.Points))
	var since time.Time
	d.Since, since = periodOf(q.Get("since"), now)
	ask := d.ask(since)
	if v.again() { // open pages share the list, so that more of them do not cost the gateways more
		if d.Offered() { // such a period moves with the clock, and the page names its beginning to the minute
			ask = d.ask(since.Truncate(time.Minute))
		}
		ask.Set("max_age", strconv.Itoa(d.Every-1))
	}
	if q.Get("id") != "" { // the page then names who else did the same
		ask.Set("brief", "true")
	}
	list, err := get[api.RequestList](v, "/requests?"+ask.Encode())
	if err != nil {
		return err
	}
	d.List = list
	if list.Next != "" {
		d.Older = d.link("after", list.Next)
	}
	d.Live = d.link("after", "")
	models, err := get[api.ModelList](v, "/models")
	if err != nil {
		return err
	}
	for _, m := range models.Models {
		d.Models = append(d.Models, m.Name)
	}
	if d.Model != "" && !slices.Contains(d.Models, d.Model) {
		d.Models = append(d.Models, d.Model)
	}
	if err := drawRequests(v, d, since); err != nil {
		return err
	}
	id := q.Get("id")
	if len(list.Requests) == 1 && list.Requests[0].ID == d.Who {
		id = d.Who
	}
	for _, r := range list.Requests {
		row := d.row(r, list.Corrections)
		row.Selected = r.ID == id
		d.Rows = append(d.Rows, row)
	}
	if err := oneRequest(v, d, id, since); err != nil {
		return err
	}
	d.Command = d.command()
	return v.around(http.StatusOK, "requests", "requests", "Requests", o, d)
}

// above returns the place right before a request: a page that continues there begins with it, also
// after newer ones have come.
func above(p order.RequestPlace) string { return strconv.FormatInt(p.At.UnixNano()+1, 10) + "/" }

func (d *requestsData) row(r order.RecordedRequest, known []api.Correction) requestRow {
	return requestRow{RecordedRequest: r, Why: why(&r, known), Link: d.link("id", r.ID, "after", cmp.Or(d.After, above(r.Place())))}
}

// drawRequests adds a chart of the traffic, with the corrections that came into force. It shows
// all requests for the model, also if the list has only some.
func drawRequests(v *visit, d *requestsData, since time.Time) error {
	q := url.Values{"since": {since.UTC().Format(time.RFC3339)}}
	if d.Model != "" {
		q.Set("model", d.Model)
	} else if v.Now().Sub(since) <= periods[0].Long {
		q.Set("slot", "120") // short slots of all models would be many numbers
		q.Set("max_age", chartAge)
	}
	t, err := get[api.Traffic](v, "/traffic?"+q.Encode())
	if err != nil {
		return err
	}
	d.Chart, d.Begins = draw(&t, together(&t), columns, 104, 78), t.Since
	seen := map[string]bool{}
	for _, r := range d.List.Requests {
		for _, id := range r.Corrections {
			if at := slices.IndexFunc(d.List.Corrections, func(c api.Correction) bool { return c.ID == id }); at >= 0 && !seen[id] && len(seen) < 3 {
				c := &d.List.Corrections[at]
				seen[id] = true
				d.Chart.mark(&t, c.AppliedAt, title(c.Correction), "/corrections/"+c.ID)
			}
		}
	}
	slices.SortFunc(d.Chart.Marks, func(a, b mark) int { return a.At.Compare(b.At) })
	return nil
}

// together adds up the traffic of all models.
func together(t *api.Traffic) *order.ModelTraffic {
	sum := &order.ModelTraffic{}
	for i := range t.Models {
		for _, o := range order.Outcomes {
			for slot, n := range *t.Models[i].Of(o) {
				sum.Add(o, t.Slots(), slot, n)
			}
		}
	}
	return sum
}

// find returns a request of the list, or else asks the gateways for it.
func (d *requestsData) find(v *visit, id string) (row requestRow, err error) {
	list, is := d.List, func(r order.RecordedRequest) bool { return r.ID == id }
	if !slices.ContainsFunc(list.Requests, is) {
		if list, err = get[api.RequestList](v, "/requests?"+url.Values{"who": {id}, "limit": {"1"}}.Encode()); err != nil {
			return row, err
		}
	}
	at := slices.IndexFunc(list.Requests, is)
	if at < 0 {
		return row, problem("not_found", "no gateway that answered remembers request "+api.Short(id))
	}
	return d.row(list.Requests[at], list.Corrections), nil
}

// oneRequest adds the details of the chosen request, and who else did the same. If none is chosen,
// it adds who made the requests in the list.
func oneRequest(v *visit, d *requestsData, id string, since time.Time) error {
	callers := &d.List
	d.BySays = "Who made them"
	if id != "" {
		row, err := d.find(v, id)
		if err != nil {
			return err
		}
		d.One, d.Restrict = &row, restrict(row.Model, []order.RequestCaller{{Org: row.Org, Key: row.Key}})
		e, err := get[api.Request](v, "/requests/"+url.PathEscape(id))
		if p := (*client.Problem)(nil); err != nil && !errors.As(err, &p) { // without it, the details are fewer
			return err
		}
		if len(e.Decisions) > 0 {
			d.Decision = &e.Decisions[0]
		}
		alike := url.Values{"since": {since.UTC().Format(time.RFC3339)}, "limit": {"1"}}
		if len(row.Corrections) > 0 {
			alike.Set("correction", row.Corrections[0])
		} else {
			alike.Set("outcome", row.Outcome)
			alike.Set("model", row.Model)
		}
		others, err := get[api.RequestList](v, "/requests?"+alike.Encode())
		if err != nil {
			return err
		}
		callers, d.BySays = &others, "Who else"
	}
	d.Others = callers.CallerCount
	var affected []order.RequestCaller
	for _, c := range callers.Callers[:min(len(callers.Callers), mostNamed)] {
		d.Others--
		d.By = append(d.By, callerRow{c, 100 * float64(c.Requests) / float64(max(callers.Callers[0].Requests, 1)), d.link("who", cmp.Or(c.User, c.Key), "org", c.Org, "after", "")})
		if c.NotServed > 0 {
			affected = append(affected, c)
		}
	}
	if one := d.One; one != nil && len(affected) > 0 { // it need not be among those who are listed
		affected = append(affected, order.RequestCaller{Org: one.Org, Key: one.Key})
	}
	d.RestrictAll = restrict(d.Model, affected)
	return nil
}

// restrict returns the address on which these callers can be restricted; "" if nothing identifies
// them. Gateways know end users by name, the control plane does not: so it is about keys, or orgs.
func restrict(model string, callers []order.RequestCaller) string {
	var all []incident.Subject
	for _, c := range callers {
		var s incident.Subject
		if c.Key != "" {
			s.Keys = []string{c.Key}
		}
		if c.Org != "" {
			s.Orgs = []string{c.Org}
		}
		all = append(all, s)
	}
	q := url.Values{}
	if s := proposedScope(incident.Scopes(all)); len(s.Keys) > 0 {
		q["key"] = s.Keys
	} else if len(s.Orgs) > 0 {
		q["org"] = s.Orgs
	}
	if len(q) == 0 {
		return ""
	}
	if model != "" {
		q.Set("model", model)
	}
	return "/stop?" + q.Encode()
}

// why says what caused the outcome of a request; "" if it was served as asked.
func why(r *order.RecordedRequest, known []api.Correction) string {
	for _, id := range r.Corrections {
		if at := slices.IndexFunc(known, func(c api.Correction) bool { return c.ID == id }); at >= 0 {
			return title(known[at].Correction)
		}
	}
	switch {
	case len(r.Corrections) > 0:
		return r.Corrections[0]
	case causes[r.Code] != "":
		return causes[r.Code]
	case r.Code != "":
		return strings.ReplaceAll(r.Code, "_", " ")
	case r.Outcome == order.OutcomeFailed && r.Status != 0:
		return "The provider answered " + strings.TrimSpace(strconv.Itoa(r.Status)+" "+http.StatusText(r.Status))
	case r.Outcome == order.OutcomeFailed:
		return "The provider broke off"
	}
	return ""
}

// causes are the codes of recorded requests, in words.
var causes = map[string]string{
	"upstream_unreachable": "The provider was not reached", "upstream_broke_off": "The provider broke off", "upstream_timeout": "The provider did not answer in time",
	"upstream_redirect": "The provider named another address", "andon_stale": "The gateway had lost the control plane", "invalid_api_key": "Its key was revoked, or had expired",
	"internal_error": "The gateway failed on it", "provider_refused": "The provider refused it for safety",
	"upstream_error_event": "The provider's response contained an error", "upstream_incomplete": "The provider's response was incomplete",
}

// command returns the command that shows the same in a terminal.
func (d *requestsData) command() string {
	args := []string{"requests"}
	if d.Who != "" {
		args = append(args, words.Bare("user", d.Who))
	}
	for _, f := range [][2]string{{"--model", d.Model}, {"--org", d.Org}, {"--outcome", d.Outcome}, {"--correction", d.Correction}, {"--trace", d.Trace}, {"--since", d.Since}} {
		if f[1] != "" {
			args = append(args, f[0], f[1])
		}
	}
	return words.Command(args...)
}

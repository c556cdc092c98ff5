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
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

// requestOutcome is how the console shows an outcome.
type requestOutcome struct{ Value, Label, Class, Icon string }

var requestOutcomes = []requestOutcome{
	{order.OutcomeServed, "Served", "ok", "check"},
	{order.OutcomeChanged, "Modified", "", "sliders"},
	{order.OutcomeFallback, "Fallback", "info", "change"},
	{order.OutcomeRefused, "Refused", "info", "ban"},
	{order.OutcomeCut, "Interrupted", "info", "stop"},
	{order.OutcomeFailed, "Failed", "bad", "alert"},
	{order.OutcomeClientGone, "Disconnected", "", "x"},
	{Value: "not_served", Label: "Not served"}, // only as a filter
}

// requestRow is a request in a list.
type requestRow struct {
	order.RecordedRequest
	Why      string // in words; "" if it was served as asked
	Link     string // the page with its details
	Selected bool
}

// Badge returns the request's outcome for display. It never shows a dangerous tool call as a success.
func (r requestRow) Badge() requestOutcome {
	badge := r.describeOutcome()
	if badge.Class == "ok" && len(r.Rules()) > 0 {
		badge.Class = "warn"
		badge.Icon = "alert"
	}
	return badge
}

func (r requestRow) describeOutcome() requestOutcome {
	i := slices.IndexFunc(requestOutcomes, func(o requestOutcome) bool { return o.Value == r.Outcome })
	switch {
	case i < 0:
		return requestOutcome{r.Outcome, r.Outcome, "", "info"}
	case r.Outcome == order.OutcomeServed && r.Hook != "":
		return requestOutcome{r.Outcome, "Allowed", "ok", "check"}
	case r.Outcome == order.OutcomeRefused && r.Status == http.StatusTooManyRequests:
		return requestOutcome{r.Outcome, "Rate limited", "info", "gauge"}
	case r.Outcome == order.OutcomeServed && r.Status >= http.StatusBadRequest:
		return requestOutcome{r.Outcome, "Status " + strconv.Itoa(r.Status), "warn", "alert"}
	}
	return requestOutcomes[i]
}

// Check says which hook has asked about what, or "" if the request is no check.
func (r requestRow) Check() string { return r.DescribeCheck() }

// requestDetail is the open request.
type requestDetail struct {
	requestRow
	Decision order.Decision // zero if its gateway gave none
	Holds    []api.HoldStatus
	named    []api.Correction
}

// Correction returns a correction that the request names, or nil if the reader cannot see it.
func (r *requestDetail) Correction(id string) *api.Correction { return findCorrectionByID(r.named, id) }

func findCorrectionByID(all []api.Correction, id string) *api.Correction {
	if i := slices.IndexFunc(all, func(c api.Correction) bool { return c.ID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// openRequest adds the details of a request, which need not be in the list, and the callers that had the same result.
func (d *requestsData) openRequest(v *visit, id string, since time.Time) (err error) {
	list, is := d.List, func(r order.RecordedRequest) bool { return r.ID == id }
	if !slices.ContainsFunc(list.Requests, is) && isID(kinds.Request, id) { // Any other text would be a lookup by name.
		list, err = fetch(v, ops.Call(ops.ListRequests).With("limit", "1").With("who", id))
		if err != nil {
			return err
		}
	}
	at := slices.IndexFunc(list.Requests, is)
	if at < 0 {
		if hold := findOpenHold(v, id); hold != "" {
			return &stillHeldError{hold}
		}
		if list.FromClickHouse {
			return problem("not_found", "Neither ClickHouse nor a gateway that responded has a record of request "+api.Short(id)+".")
		}
		if slices.ContainsFunc(list.Missing, func(gap api.MissingRecord) bool { return gap.Kind == api.GapStoreDown }) {
			return problem("not_answered", "No gateway remembers request "+api.Short(id)+", and ClickHouse could not be searched. Try again later.")
		}
		return problem("not_found", "No gateway that responded has a record of request "+api.Short(id)+". Gateways keep only recent requests, and none that came with an unknown API key.")
	}
	r := list.Requests[at]
	d.Open = &requestDetail{RecordedRequest: r, Why: why(&r, list.Corrections), named: list.Corrections}
	explained, err := fetch(v, ops.Call(ops.ExplainRequest, id))
	if p := (*client.Problem)(nil); err != nil && !errors.As(err, &p) { // Without it, there are fewer details.
		return err
	}
	d.Open.Holds = explained.Holds
	if len(explained.Decisions) > 0 {
		d.Open.Decision = explained.Decisions[0]
	}
	title, alike := "Callers with the same outcome", requestFilter{Outcome: r.Outcome, Model: r.Model}
	if len(r.Corrections) > 0 {
		title, alike = "Callers affected by "+r.Corrections[0], requestFilter{Correction: r.Corrections[0]}
	}
	others, err := fetch(v, ops.Call(ops.ListRequests).With("limit", "1").WithQuery(alike.ask(since)))
	d.setCallers(title, &others)
	return err
}

// stillHeldError says that a request has no record yet, because a filter is holding it.
type stillHeldError struct{ hold string }

func (e *stillHeldError) Error() string { return "the request is still held as " + e.hold }

// findOpenHold returns the ID of the hold in which a request is waiting, or "".
func findOpenHold(v *visit, request string) string {
	list, _ := v.fetchHolds() // Without it, the request is not found.
	for _, h := range list.Holds {
		if h.RequestID == request {
			return h.ID
		}
	}
	for _, h := range list.Unconfirmed {
		if h.RequestID == request {
			return h.ID
		}
	}
	return ""
}

const maxRequestCallers = 8

// requestCallers are the busiest callers of some requests.
type requestCallers struct {
	Title       string
	Rows        []callerRow
	Others      int64  // callers that are not named
	IsEstimated bool   // Others is not exact.
	Restrict    string // address of a new correction for those with requests that were not served
}

type callerRow struct {
	order.RequestCaller
	Link string
}

// Cost returns the caller's spend, or a dash if none is known.
func (c callerRow) Cost() string { return formatSpend(c.Spend) }

func (d *requestsData) setCallers(title string, list *api.RequestList) {
	named := list.Callers[:min(len(list.Callers), maxRequestCallers)]
	d.Callers = requestCallers{Title: title, Others: list.CallerCount - int64(len(named)), IsEstimated: list.CallerCountEstimated}
	var affected []order.RequestCaller
	for _, c := range named {
		d.Callers.Rows = append(d.Callers.Rows, callerRow{c, d.link("who", cmp.Or(c.User, c.Key), "org", c.Org, "after", "")})
		if c.NotServed > 0 {
			affected = append(affected, c)
		}
	}
	if d.Open != nil && len(affected) > 0 { // Its caller need not be among the busiest.
		affected = append(affected, order.RequestCaller{Org: d.Open.Org, Key: d.Open.Key})
	}
	d.Callers.Restrict = restrict(d.Model, affected)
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
	return "/corrections/new?" + q.Encode()
}

// why says what caused the outcome of a request; "" if it was served as asked.
func why(r *order.RecordedRequest, known []api.Correction) string {
	failure := outage.DescribeRequest(r)
	if failure != "" && r.Outcome == order.OutcomeFailed { // A correction that modified the request did not make it fail.
		return failure
	}
	for _, id := range r.Corrections {
		if c := findCorrectionByID(known, id); c != nil && r.Code == "" {
			return c.Title()
		}
	}
	switch {
	case len(r.Corrections) > 0 && r.Code == "":
		return r.Corrections[0]
	case failure != "":
		return failure
	case causes[r.Code] != "":
		return causes[r.Code]
	}
	return strings.ReplaceAll(r.Code, "_", " ")
}

// causes are the other codes of recorded requests, in words.
var causes = map[string]string{
	"andon_stale":      "The gateway was disconnected from the control plane",
	"invalid_api_key":  "The API key was revoked or had expired",
	"internal_error":   "The gateway had an internal error",
	"provider_refused": "The provider refused the request for safety reasons",
}

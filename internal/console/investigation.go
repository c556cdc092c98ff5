package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
	"andon/signaltype"
)

func investigationRoutes() []route {
	return []route{
		{"GET /incidents/{id}/investigation", (*visit).investigation},
		{"POST /incidents/{id}/hypotheses", postCause},
	}
}

// How much of an investigation fits on its page.
const (
	investigatedCases   = 10
	investigatedReports = 3
	investigatedSignals = 20
)

// findings is what is known about a triage case or an incident.
type findings struct {
	Reports     []reportView
	MoreReports []string     // IDs of the cases with reports that are not shown
	Signals     []api.Signal // newest first, without the reports that are shown
	RequestID   string       // the request that the newest report or signal names
	Request     *order.RecordedRequest
	Unanswered  []api.MissingRecord // gateways that may have the request
	Related     *relatedData
	AboutAgents bool // the page offers to stop single agents, and not to block their callers
}

// OnlyAboutModels reports whether all findings are changes, rises or outages, for which no caller is to blame.
func (d *findings) OnlyAboutModels() bool {
	involvesCallers := func(s api.Signal) bool {
		return !slices.Contains([]string{signaltype.ModelChanged, signaltype.ChangeRegressed, signaltype.TrafficRegressed, signaltype.UpstreamFailing, signaltype.TrafficCalls}, s.Type)
	}
	return len(d.Reports) == 0 && len(d.Signals) > 0 && !slices.ContainsFunc(d.Signals, involvesCallers)
}

// FilterLink returns the confirmation that blocks the prompt of the reported request.
func (d *findings) FilterLink() string { return linkPromptFilter(d.RequestID, d.Related.Incident) }

func linkPromptFilter(request, incidentID string) string {
	q := url.Values{"do": {"filter"}, "match": {"like"}, "text": {request}, "direction": {"input"}, "all": {"1"}, "for": {"7d"}}
	if incidentID != "" {
		q.Set("incident", incidentID)
	}
	return emptyCorrectionForm + "?" + q.Encode()
}

// investigate reads the findings about some cases, newest first, and runs the search for related callers.
func (v *visit) investigate(cases []api.TriageCase, search *relatedData) (*findings, error) {
	search.Like.CommonText = v.r.URL.Query().Get("common_text") == "true"
	d := &findings{Related: search}
	for i := range cases {
		if err := d.addCase(v, &cases[i]); err != nil {
			return nil, err
		}
	}
	d.Signals = d.Signals[:min(len(d.Signals), investigatedSignals)]
	if len(d.Signals) > 0 && d.Signals[0].Text == "" { // lists omit the text
		newest, err := fetch(v, ops.Call(ops.GetSignal, d.Signals[0].ID))
		if err != nil {
			return nil, err
		}
		d.Signals[0].Text = newest.Text
	}
	if strings.HasPrefix(d.RequestID, kinds.Request.Prefix) { // a reporter can write anything, and other values would look up a user
		request := ops.Call(ops.ListRequests).With("brief", "true").With("limit", "1").With("who", d.RequestID)
		list, err := fetch(v, request)
		if err != nil && unanswerable(err) == nil {
			return nil, err
		}
		if d.Unanswered = list.Missing; len(list.Requests) > 0 && list.Requests[0].ID == d.RequestID {
			d.Request = &list.Requests[0]
			search.Reported = cmp.Or(order.Pseudonym(d.Request.User), d.Request.Key) + " " + d.Request.Org
		}
	}
	search.named = slices.Compact(slices.Sorted(slices.Values(search.named)))
	return d, search.run(v)
}

func (d *findings) addCase(v *visit, k *api.TriageCase) error {
	if slices.ContainsFunc(k.Signals, isPublicReport) {
		more := true
		if room := investigatedReports - len(d.Reports); room > 0 {
			read, err := v.readReports(url.Values{"case": {k.ID}, "limit": {strconv.Itoa(room)}})
			if err != nil {
				return err
			}
			d.Reports, more = append(d.Reports, read.Reports...), read.After != ""
		}
		if more {
			d.MoreReports = append(d.MoreReports, k.ID)
		}
	}
	for _, r := range d.Reports {
		d.RequestID = cmp.Or(d.RequestID, r.Request)
		if r.Request != "" {
			d.Related.named = append(d.Related.named, r.Request)
		}
	}
	for _, s := range k.Signals {
		d.RequestID = cmp.Or(d.RequestID, s.Request)
		d.Related.named = append(d.Related.named, s.Subject.Users...)
		if !slices.ContainsFunc(d.Reports, func(r reportView) bool { return r.Signal == s.ID }) {
			d.Signals = append(d.Signals, s)
		}
	}
	return nil
}

func isPublicReport(s api.Signal) bool {
	return s.Type == signaltype.ReportPublic || s.Type == signaltype.ReportResearcher
}

// investigationData is the Investigation tab of an incident.
type investigationData struct {
	Findings *findings
	Cases    []api.TriageCase // newest first
	Earlier  []string         // IDs of the other cases
	Form     incidentForm     // Act is "cause" for a new cause, or the ID of a cause
}

// CauseStatuses returns the statuses that a possible cause can have.
func (*investigationData) CauseStatuses() []string {
	return []string{"open", "confirmed", "refuted", "set_aside"}
}

func (v *visit) investigation() error { return v.showInvestigation(incidentForm{}) }

func (v *visit) showInvestigation(form incidentForm) error {
	in, err := fetch(v, ops.Call(ops.GetIncident, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	split := max(0, len(in.Cases)-investigatedCases)
	d := &investigationData{Form: form, Earlier: in.Cases[max(0, split-100):split]}
	for _, id := range slices.Backward(in.Cases[split:]) {
		k, err := fetch(v, ops.Call(ops.GetTriageCase, id))
		if err != nil {
			return err
		}
		d.Cases = append(d.Cases, k)
	}
	search := newRelatedSearch(url.Values{"like": {in.ID}})
	search.page = kinds.Incident.Link(in.ID) + "/investigation"
	search.named = slices.Clone(in.Subject.Users)
	if d.Findings, err = v.investigate(d.Cases, search); err != nil {
		return err
	}
	return v.showIncidentTab("incident-investigation", "investigation", &in, d)
}

// postCause adds a possible cause to an incident, or updates one.
func postCause(v *visit) error {
	id := v.r.PathValue("id")
	value := v.r.PostFormValue
	change := incident.HypothesisChange{ID: value("item"), Text: value("text"), Status: value("status"), Reason: value("reason")}
	if text := strings.TrimSpace(value("for")); text != "" {
		change.For = []incident.Evidence{{Text: text}}
	}
	if text := strings.TrimSpace(value("against")); text != "" {
		change.Against = []incident.Evidence{{Text: text}}
	}
	percent := strings.Trim(value("confidence"), " %")
	likelihood, err := strconv.ParseFloat(cmp.Or(percent, "0"), 64)
	if err == nil && likelihood >= 0 && likelihood <= 100 {
		if percent != "" {
			change.Confidence = new(likelihood / 100)
		}
		_, err = send(v, ops.Send(ops.SetHypothesis, change, id).With("read", value("read")))
	} else {
		err = problem("invalid_field", "Enter the likelihood as a number from 0 to 100.")
	}
	if p := correctable(err); p != nil {
		return v.showInvestigation(incidentForm{cmp.Or(change.ID, "cause"), v.r.PostForm, "The cause was not saved. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Incident.Link(id) + "/investigation#causes")
}

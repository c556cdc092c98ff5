package console

import (
	"net/url"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
)

func filingRoutes() []route {
	return []route{
		{"GET /filings", (*visit).listFilings},
		{"GET /filings/{id}", (*visit).serveFiling},
		{"POST /filings/{id}/{act}", (*visit).updateFiling},
		{"GET /incidents/{id}/filings", (*visit).serveFilingsTab},
		{"POST /incidents/{id}/filings", (*visit).decideRegime},
	}
}

const filingsPerPage = 50

// DescribeDeadline says when a filing is due.
func (p *page) DescribeDeadline(f api.Filing) string { return filing.DescribeDeadline(f, p.Now) }

// filingsData is one page of filings.
type filingsData struct {
	Filings []api.Filing
	All     bool
	Next    int // the position at which the next page begins, or 0
	Regimes []string
	Form    incidentForm
}

func (v *visit) readFilings(filter url.Values) (*filingsData, error) {
	list, err := fetch(v, ops.Call(ops.ListFilings).With("brief", "true").WithQuery(filter))
	from, _ := strconv.Atoi(v.r.URL.Query().Get("from"))
	from = min(max(from, 0), len(list.Filings))
	d := &filingsData{Filings: list.Filings[from:]}
	if len(d.Filings) > filingsPerPage {
		d.Filings, d.Next = d.Filings[:filingsPerPage], from+filingsPerPage
	}
	return d, err
}

func (v *visit) listFilings() error {
	all := v.r.URL.Query().Get("state") == "all"
	d, err := v.readFilings(url.Values{"waiting": {strconv.FormatBool(!all)}})
	if err != nil {
		return err
	}
	d.All = all
	return v.show("filings", "filings", "Filings", d)
}

func (v *visit) serveFilingsTab() error { return v.showFilingsTab(incidentForm{}) }

func (v *visit) showFilingsTab(form incidentForm) error {
	in, err := fetch(v, ops.Call(ops.GetIncident, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d, err := v.readFilings(url.Values{"incident": {in.ID}})
	if err != nil {
		return err
	}
	list, err := fetch(v, ops.Call(ops.ListRegimes))
	if err != nil {
		return err
	}
	for _, f := range d.Filings {
		d.Regimes = slicesx.AppendUnique(d.Regimes, f.Regime)
	}
	for _, r := range list.Regimes {
		if slicesx.Count(r.Reports, func(x plan.RegimeReport) bool { return !r.IsPeriodic(&x) }) > 0 {
			d.Regimes = slicesx.AppendUnique(d.Regimes, r.Name)
		}
	}
	d.Form = form
	return v.showIncidentTab("incident-filings", "filings", &in, d)
}

func (v *visit) decideRegime() error {
	id := v.r.PathValue("id")
	answer := api.RegimeAnswer{Answer: v.r.PostFormValue("answer"), Reason: v.r.PostFormValue("reason")}
	_, err := send(v, ops.Send(ops.DecideRegime, answer, id, v.r.PostFormValue("regime")))
	if p := correctable(err); p != nil {
		return v.showFilingsTab(incidentForm{"decide", v.r.PostForm, "Nothing was decided. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Incident.Link(id) + "/filings")
}

type filingData struct {
	api.Filing
	Editing string // the name of a field
	Form    incidentForm
}

func (d *filingData) exercise() bool { return d.Exercise }

func (v *visit) serveFiling() error { return v.showFiling(incidentForm{}) }

func (v *visit) showFiling(form incidentForm) error {
	f, err := fetch(v, ops.Call(ops.GetFiling, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	return v.show("filing", "filings", "Filing "+f.ID, &filingData{f, v.r.FormValue("field"), form})
}

func (v *visit) updateFiling() error {
	id := v.r.PathValue("id")
	act := v.r.PathValue("act")
	value := v.r.PostFormValue
	var request ops.Request[api.Filing]
	anchor := ""
	switch act {
	case "fields":
		request = ops.Send(ops.WriteFilingField, api.FilingText{Name: value("field"), Text: value("text")}, id)
		anchor = "#field-" + url.PathEscape(value("field"))
	case "sent":
		at, err := time.Parse("2006-01-02T15:04", value("at"))
		if err != nil && value("at") != "" {
			return v.showFiling(incidentForm{act, v.r.PostForm, "Nothing was changed. Enter the time in UTC, such as 2026-12-18T09:10."})
		}
		receipt := api.FilingReceipt{At: at, Reference: value("reference"), Attachment: v.trimmedField("attachment")}
		request = ops.Send(ops.RecordFilingSent, receipt, id)
	case "finalize":
		request = ops.Call(ops.FinalizeFiling, id)
	case "amend":
		request = ops.Call(ops.AmendFiling, id)
	default:
		return v.missing()
	}
	f, err := send(v, request)
	if p := correctable(err); p != nil {
		return v.showFiling(incidentForm{act, v.r.PostForm, "Nothing was changed. " + p.Detail})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Filing.Link(f.ID) + anchor)
}

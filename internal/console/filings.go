package console

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

const filingsPerPage = 50

// DescribeDeadline says when a filing is due.
func (p *page) DescribeDeadline(f api.Filing) string { return filing.DescribeDeadline(f, p.Now) }

// filingsData is one page of filings.
type filingsData struct {
	roleLookup
	Filings []api.Filing
	All     bool
	Next    int // the position at which the next page begins, or 0
	Regimes []string
	Form    incidentForm
}

func (v *visit) readFilings(filter string) (*filingsData, error) {
	list, err := get[api.FilingList](v, "/filings?brief=true&"+filter)
	from, _ := strconv.Atoi(v.r.URL.Query().Get("from"))
	from = min(max(from, 0), len(list.Filings))
	d := &filingsData{roleLookup: roleLookup{v}, Filings: list.Filings[from:]}
	if len(d.Filings) > filingsPerPage {
		d.Filings, d.Next = d.Filings[:filingsPerPage], from+filingsPerPage
	}
	return d, err
}

func (v *visit) listFilings() error {
	all := v.r.URL.Query().Get("state") == "all"
	d, err := v.readFilings("waiting=" + strconv.FormatBool(!all))
	if err != nil {
		return err
	}
	d.All = all
	return v.show("filings", "filings", "Filings", d)
}

func (v *visit) serveFilingsTab() error { return v.showFilingsTab(incidentForm{}) }

func (v *visit) showFilingsTab(form incidentForm) error {
	in, err := get[api.Incident](v, "/incidents/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d, err := v.readFilings("incident=" + in.ID)
	if err != nil {
		return err
	}
	list, err := get[api.RegimeList](v, "/regimes")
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
	at, value := "/incidents/"+url.PathEscape(v.r.PathValue("id")), v.r.PostFormValue
	_, err := post[api.FilingList](v, at+"/regimes/"+url.PathEscape(value("regime")), api.RegimeAnswer{Answer: value("answer"), Reason: value("reason")})
	if p := correctable(err); p != nil {
		return v.showFilingsTab(incidentForm{"decide", v.r.PostForm, "Nothing was decided. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(at + "/filings")
}

type filingData struct {
	roleLookup
	api.Filing
	Editing string // the name of a field
	Form    incidentForm
}

func (d *filingData) exercise() bool { return d.Exercise }

func (v *visit) serveFiling() error { return v.showFiling(incidentForm{}) }

func (v *visit) showFiling(form incidentForm) error {
	f, err := get[api.Filing](v, "/filings/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	return v.show("filing", "filings", "Filing "+f.ID, &filingData{roleLookup{v}, f, v.r.FormValue("field"), form})
}

func (v *visit) updateFiling() error {
	act, value := v.r.PathValue("act"), v.r.PostFormValue
	var body any
	anchor := ""
	switch act {
	case "fields":
		body, anchor = api.FilingText{Name: value("field"), Text: value("text")}, "#field-"+url.PathEscape(value("field"))
	case "sent":
		at, err := time.Parse("2006-01-02T15:04", value("at"))
		if err != nil && value("at") != "" {
			return v.showFiling(incidentForm{act, v.r.PostForm, "Nothing was changed. Enter the time in UTC, such as 2026-12-18T09:10."})
		}
		body = api.FilingReceipt{At: at, Reference: value("reference"), Attachment: strings.TrimSpace(value("attachment"))}
	case "finalize", "amend":
	default:
		return v.missing()
	}
	f, err := post[api.Filing](v, "/filings/"+url.PathEscape(v.r.PathValue("id"))+"/"+act, body)
	if p := correctable(err); p != nil {
		return v.showFiling(incidentForm{act, v.r.PostForm, "Nothing was changed. " + p.Detail})
	} else if err != nil {
		return err
	}
	return v.goTo("/filings/" + f.ID + anchor)
}

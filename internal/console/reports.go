package console

import (
	"net/url"

	"andon/api"
	publicreport "andon/internal/domain/monitoring/report"
	"andon/internal/ops"
)

func reportRoutes() []route {
	return []route{
		{"GET /reports", (*visit).reports},
	}
}

// reportExcerpt is how many characters of a report a page with several reports shows.
const reportExcerpt = 1500

// reportView is a public report with its text.
type reportView struct {
	api.Report
	Shortened bool
}

// TopicLabel returns the topic as the public form words it.
func (r reportView) TopicLabel() string {
	for _, t := range publicreport.Topics {
		if t.Name == r.Topic {
			return t.Says
		}
	}
	return r.Topic
}

// reportsData is a page of public reports.
type reportsData struct {
	Reports []reportView
	After   string
	Case    string // only its reports; "": all
}

func (v *visit) readReports(q url.Values) (*reportsData, error) {
	list, err := fetch(v, ops.Call(ops.ListReports).WithQuery(q))
	if err != nil {
		return nil, err
	}
	d := &reportsData{After: list.After, Case: q.Get("case")}
	for _, line := range list.Reports {
		var r reportView
		r.Report, err = fetch(v, ops.Call(ops.GetReport, line.ID))
		if err != nil {
			return nil, err
		}
		if text := []rune(r.Text); len(text) > reportExcerpt {
			r.Text, r.Shortened = string(text[:reportExcerpt])+"…", true
		}
		d.Reports = append(d.Reports, r)
	}
	return d, nil
}

func (v *visit) reports() error {
	if id := v.r.URL.Query().Get("report"); id != "" {
		r, err := fetch(v, ops.Call(ops.GetReport, id))
		if err != nil {
			return err
		}
		return v.show("reports", "triage", "Report "+r.ID, &reportsData{Reports: []reportView{{Report: r}}})
	}
	q := url.Values{"limit": {"10"}}
	for _, name := range []string{"case", "after"} {
		if value := v.r.URL.Query().Get(name); value != "" {
			q.Set(name, value)
		}
	}
	d, err := v.readReports(q)
	if err != nil {
		return err
	}
	return v.show("reports", "triage", "Public reports", d)
}

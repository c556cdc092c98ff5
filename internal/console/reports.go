package console

import (
	"net/url"

	"andon/api"
)

// reportsData is a page of public reports, with their texts.
type reportsData struct {
	api.ReportList
	Case string // only its reports; "": all
}

func (v *visit) reports() error {
	q := url.Values{"limit": {"20"}}
	for _, name := range []string{"case", "after"} {
		if value := v.r.URL.Query().Get(name); value != "" {
			q.Set(name, value)
		}
	}
	list, err := get[api.ReportList](v, "/reports?"+q.Encode())
	if err != nil {
		return err
	}
	d := &reportsData{ReportList: api.ReportList{Total: list.Total, After: list.After}, Case: q.Get("case")}
	for _, line := range list.Reports {
		r, err := get[api.Report](v, "/reports/"+url.PathEscape(line.ID))
		if err != nil {
			return err
		}
		d.Reports = append(d.Reports, r)
	}
	return v.show("reports", "triage", "Public reports", d)
}

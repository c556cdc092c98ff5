package reports

import (
	"net/http"
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/report"
)

func view(s *state.State, r *report.Report) api.Report {
	k := CaseOf(s, r)
	return api.Report{ID: r.ID, Kind: r.Kind, Topic: r.Topic, Model: r.Model, Status: string(statusOf(s, k)), Signal: r.Signal, Case: k.ID, ReceivedAt: r.At, Entry: r.Entry}
}

// getReports lists the reports whose cases the operator may see.
func (c *Service) getReports(cl *core.Call) error {
	list, err := c.list(cl.Op, cl.Query())
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, list)
}

func (c *Service) list(op *state.Operator, q core.Query) (api.ReportList, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.ReportList, error) {
		list := api.ReportList{Reports: []api.Report{}}
		reader, limit, after := s.ReaderOf(op), q.Number("limit", 50), s.Reports.Get(q.Get("after"))
		if after == nil && q.Get("after") != "" {
			return list, core.BadQuery("after", strconv.Quote(api.Short(q.Get("after")))+" is not a valid page cursor. Use the \"after\" value from the previous page.")
		}
		status, inCase := q.Get("status"), q.Get("case")
		for _, r := range slices.Backward(s.Reports.All()) {
			k := CaseOf(s, r)
			if !s.Book().SeesCase(reader, k) || status != "" && string(statusOf(s, k)) != status || inCase != "" && k.ID != inCase {
				continue
			}
			list.Total++
			switch {
			case after != nil && r.Entry >= after.Entry:
			case len(list.Reports) < limit:
				list.Reports = append(list.Reports, view(s, r))
			default:
				list.After = list.Reports[limit-1].ID
			}
		}
		return list, nil
	})
}

// getReport answers with a report and those of its personal values that were not erased.
func (c *Service) getReport(cl *core.Call) error {
	id := cl.R.PathValue("id")
	var r *report.Report
	var v api.Report
	err := core.Read(c.Core, func(s *state.State) error {
		r = s.Reports.Get(id)
		if r == nil || !s.Book().SeesCase(s.ReaderOf(cl.Op), CaseOf(s, r)) {
			p := api.NewProblem("not_found", "There is no report "+strconv.Quote(api.Short(id))+".")
			p.Hint = "andon signals reports list"
			return p
		}
		v = view(s, r)
		return nil
	})
	if err != nil {
		return err
	}

	p, err := ReadPersonal[report.Words](cl.R.Context(), c.Core, r.Words, r.Contact)
	if err != nil {
		return err
	}
	v.Text, v.ModelNamed, v.Request, v.Contact, v.Erased, v.Personal = p.Words.Text, p.Words.Model, p.Words.Request, p.Contact, p.Erased, p.Left
	return cl.Reply(http.StatusOK, v)
}

package reports

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/report"
	"andon/internal/ops"
)

func (c *Service) reportRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListReports, c.listReports),
		core.Handle(ops.GetReport, c.getReport),
	}
}

func view(s *state.State, r *report.Report) api.Report {
	k := CaseOf(s, r)
	return api.Report{ID: r.ID, Kind: r.Kind, Topic: r.Topic, Model: r.Model, Status: string(statusOf(s, k)), Signal: r.Signal, Case: k.ID, ReceivedAt: r.At, Entry: r.Entry}
}

// listReports lists the reports whose cases the operator may see.
func (c *Service) listReports(cl *core.Call) (api.ReportList, error) {
	return c.list(cl.Op, cl.Query())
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

// getReport returns a report and those of its personal values that were not erased.
func (c *Service) getReport(cl *core.Call) (api.Report, error) {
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
		return api.Report{}, err
	}

	p, err := ReadPersonal[report.Words](cl.R.Context(), c.Core, r.Words, r.Contact)
	if err != nil {
		return api.Report{}, err
	}
	v.Text = p.Words.Text
	v.ModelNamed = p.Words.Model
	v.Request = p.Words.Request
	v.Contact = p.Contact
	v.Erased = p.Erased
	v.Personal = p.Left
	return v, nil
}

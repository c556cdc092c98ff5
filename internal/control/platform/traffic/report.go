package traffic

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

const (
	reportTimeout       = 10 * time.Second // It only passes if a gateway does not respond.
	reportBudgetMS      = 3000
	defaultReportPeriod = 24 * time.Hour
	maxReportedName     = 200 // characters of a model or route
)

func (c *Service) reportRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetPointReport, c.getPointReport),
	}
}

// getPointReport asks one gateway to summarize its recorded requests.
func (c *Service) getPointReport(cl *core.Call) (api.GatewayReport, error) {
	name := cl.R.PathValue("name")
	now := c.Cfg.Now()
	since, err := cl.Query().Time("since")
	switch {
	case err != nil:
		return api.GatewayReport{}, err
	case since.After(now):
		return api.GatewayReport{}, core.BadQuery("since", "The period cannot start in the future. Use an earlier time.")
	case since.IsZero():
		since = now.Add(-defaultReportPeriod)
	}
	sources, gaps := c.listSources(since)
	var report *order.Report
	if slices.Contains(sources, name) {
		ask := &order.RequestsAsk{Since: now, Limit: 1, BudgetMS: reportBudgetMS, Report: &order.ReportAsk{Gateway: name, Since: since.UTC()}}
		query := recordQuery{ask: ask, only: []string{name}, within: reportTimeout}
		gaps, err = c.askGateways(cl.R.Context(), query, func(a *order.Requests) { report = a.Report })
		if err != nil {
			return api.GatewayReport{}, err
		}
	}
	if report == nil {
		return api.GatewayReport{}, explainMissingReport(name, gaps)
	}
	return tidyReport(*report), nil
}

// explainMissingReport returns the error for a gateway that has sent no report.
func explainMissingReport(name string, gaps []api.MissingRecord) error {
	at := slices.IndexFunc(gaps, func(m api.MissingRecord) bool { return m.Gateway == name })
	if at < 0 {
		p := api.NewProblem("not_found", "There is no gateway "+strconv.Quote(api.Short(name))+".")
		p.Hint = "andon gateways"
		return p
	}
	gap := gaps[at]
	switch {
	case gap.Kind == api.GapSilent:
		return api.NewProblem("not_answered", "Gateway "+name+" did not send its report within "+words.Span(reportTimeout)+". Try again, or ask for a shorter period.")
	case gap.Kind == api.GapDeparted && !gap.Until.IsZero():
		return newNoReportProblem(name, "it left at "+gap.Until.Format(time.RFC3339)+", and took its request records with it")
	}
	return newNoReportProblem(name, gap.Why)
}

func newNoReportProblem(gateway, why string) error {
	return api.NewProblem("no_report", "There is no report for gateway "+gateway+", because "+why+".")
}

// tidyReport sorts a report's lists by their number of requests, and limits what callers have put
// into them. It leaves out the corrections of drills, which operators cannot look up.
func tidyReport(r order.Report) api.GatewayReport {
	r.Corrections = slices.DeleteFunc(r.Corrections, func(c order.CorrectionRequests) bool { return drill.Owns(c.ID) })
	slices.SortFunc(r.Corrections, func(a, b order.CorrectionRequests) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), strings.Compare(a.ID, b.ID))
	})
	r.UnknownModels, r.UnknownRoutes = keepMostRequested(r.UnknownModels), keepMostRequested(r.UnknownRoutes)
	return r
}

func keepMostRequested(all []order.NamedRequests) []order.NamedRequests {
	slices.SortFunc(all, func(a, b order.NamedRequests) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), strings.Compare(a.Name, b.Name))
	})
	all = all[:min(len(all), order.MaxUnknownNames)]
	for i := range all {
		all[i].Name = words.Shorten(all[i].Name, maxReportedName)
	}
	return all
}

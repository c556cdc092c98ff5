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
	live, missing := c.recording()
	if at := slices.IndexFunc(missing, func(m api.MissingRecord) bool { return m.Gateway == name }); at >= 0 {
		return api.GatewayReport{}, newNoReportProblem(name, missing[at].Why)
	}
	if !slices.Contains(live, name) {
		for _, gap := range c.findDeparted(period{since: since}, nil) {
			if gap.Gateway == name {
				return api.GatewayReport{}, newNoReportProblem(name, "it left at "+gap.Until.Format(time.RFC3339)+", and took its request records with it")
			}
		}
		p := api.NewProblem("not_found", "There is no gateway "+strconv.Quote(api.Short(name))+".")
		p.Hint = "andon gateways"
		return api.GatewayReport{}, p
	}
	// Older gateways ignore Report and list requests instead. With Since, they have almost none to search.
	ask := order.RequestsAsk{Since: now, Limit: 1, Report: &order.ReportAsk{Gateway: name, Since: since.UTC()}}
	var reply *order.Requests
	_, err = askRecords(cl.R.Context(), c, reportTimeout, order.SubjectRequests, ask, live, time.Time{}, func(a *order.Requests) answer {
		if a.Gateway == name {
			reply = a
		}
		return answer{gateway: a.Gateway}
	})
	switch {
	case err != nil:
		return api.GatewayReport{}, err
	case reply == nil:
		return api.GatewayReport{}, api.NewProblem("not_answered", "Gateway "+name+" did not send its report within "+words.Span(reportTimeout)+". Try again, or ask for a shorter period.")
	case reply.Report == nil:
		return api.GatewayReport{}, newNoReportProblem(name, cmp.Or(reply.Why, "the gateway runs an older version of Andon. Upgrade the gateway to get reports"))
	}
	return tidyReport(*reply.Report), nil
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

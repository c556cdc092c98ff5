package appeals

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) readRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListAppeals, c.listAppeals),
		core.Handle(ops.GetAppealOutcomes, c.getAppealOutcomes),
		core.Handle(ops.GetAppeal, c.getAppeal),
	}
}

func notFound(id string) error {
	return api.NewProblem("not_found", "There is no appeal with the ID "+words.QuoteInput(id)+".")
}

func view(s *state.State, a *appeal.Appeal, now time.Time, k known) api.Appeal {
	v := api.Appeal{ID: a.ID, Status: a.Status(), ReceivedAt: a.At, Entry: a.Entry, Lookup: a.Lookup(), Call: a.Call(),
		Corrections: append([]string{}, a.Corrections()...), Remedies: remedies(s, a, now, k)}
	if d := a.Decision; d != nil {
		v.Decision, v.Origins = &api.AppealDecided{By: a.DecidedBy, At: a.DecidedAt, Reason: d.Reason, Answer: d.Answer}, d.Origins
	}
	return v
}

func (c *Service) listAppeals(cl *core.Call) (api.AppealList, error) {
	c.checkLists(cl.R.Context())
	return c.list(cl.Op, cl.Query())
}

func (c *Service) list(op *state.Operator, q core.Query) (api.AppealList, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.AppealList, error) {
		now, list := c.EarliestNow(), api.AppealList{Appeals: []api.Appeal{}}
		k := c.known()
		limit, after := q.Number("limit", 50), s.Appeals.Get(q.Get("after"))
		if after == nil && q.Get("after") != "" {
			return list, core.BadQuery("after", words.QuoteInput(q.Get("after"))+" is not the ID of an appeal. Use the \"after\" value from the previous page of results.")
		}
		status, about, unremedied := q.Get("status"), q.Get("correction"), q.Get("remedies") == "true"
		all := slices.Backward(s.Appeals.All())
		if q.Get("order") == "oldest" {
			all = slices.All(s.Appeals.All())
		}
		for _, a := range all {
			skipped := after != nil
			if a == after {
				after = nil
			}
			if status != "" && a.Status() != status || about != "" && !slices.Contains(a.Corrections(), about) || unremedied && len(remedies(s, a, now, k)) == 0 {
				continue
			}
			switch list.Total++; {
			case skipped:
			case len(list.Appeals) < limit:
				list.Appeals = append(list.Appeals, conceal(s, op, a, view(s, a, now, k)))
			default:
				list.After = list.Appeals[limit-1].ID
			}
		}
		return list, nil
	})
}

// getAppeal returns an appeal and those of its personal values that were not erased.
func (c *Service) getAppeal(cl *core.Call) (api.Appeal, error) {
	id := cl.R.PathValue("id")
	c.checkLists(cl.R.Context())
	var a *appeal.Appeal
	var v api.Appeal
	var hidden bool
	err := core.Read(c.Core, func(s *state.State) error {
		a = s.Appeals.Get(id)
		if a == nil {
			return notFound(id)
		}
		full := view(s, a, c.EarliestNow(), c.known())
		v = conceal(s, cl.Op, a, full)
		hidden = hiddenFrom(s, cl.Op, a)
		return nil
	})
	if err != nil {
		return api.Appeal{}, err
	}

	p, err := reports.ReadPersonal[appeal.Words](cl.R.Context(), c.Core, a.Words, a.Contact)
	if err != nil {
		return api.Appeal{}, err
	}
	v.Text = p.Words.Text
	v.Request = p.Words.Request
	v.Contact = p.Contact
	v.Erased = p.Erased
	v.Personal = p.Left
	if hidden {
		v.Text = state.ConcealText(v.Text)
		v.Contact = state.ConcealText(v.Contact)
		v.Personal = nil
	}
	return v, nil
}

func (c *Service) getAppealOutcomes(cl *core.Call) (api.AppealOutcomes, error) {
	since, err := cl.Query().Time("since")
	if err != nil {
		return api.AppealOutcomes{}, err
	}
	v := core.Read(c.Core, func(s *state.State) api.AppealOutcomes {
		return s.Appeals.Outcomes(since)
	})
	return v, nil
}

package casework

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

func (c *Service) incidentListRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListIncidents, c.listIncidents),
		core.Handle(ops.ListNearMisses, c.listNearMisses),
	}
}

// listIncidents lists incidents, newest first. Exercises are left out unless requested.
func (c *Service) listIncidents(cl *core.Call) (api.IncidentList, error) {
	q := cl.Query()
	fits := c.readIncidentFilter(q)
	terms := strings.Fields(strings.ToLower(q.Get("q")))
	if q.Get("in") != "texts" {
		return c.readIncidentPage(cl, func(in *incident.Incident) bool { return fits(in) && matches(in, terms) })
	}
	if len(terms) == 0 {
		return api.IncidentList{}, core.BadQuery("q", "A search of timelines needs search words. Pass them in the q parameter.")
	}
	page, err := core.ReadPair(c.Core, func(s *state.State) (core.Page, error) {
		return pageIncidents(q, s.Book())
	})
	if err != nil {
		return api.IncidentList{}, err
	}
	return c.searchTexts(cl.R.Context(), cl.Op, terms, page, fits)
}

// readIncidentFilter returns a test for all parameters that select incidents, apart from search words.
func (c *Service) readIncidentFilter(q core.Query) func(*incident.Incident) bool {
	model := c.registry.ModelNames().ModelMeant(q.Get("model"))
	lead := c.operators.IDOf(q.Get("commander"))
	kind := cmp.Or(q.Get("kind"), string(incident.Real))
	status := q.Get("status")
	severity := q.Get("severity")
	nearMiss := q.Get("near_miss")
	open := q.Get("open")
	org := q.Get("org")
	byModel := q.Has("model")
	byOrg := q.Has("org")
	byLead := q.Has("commander")
	return func(in *incident.Incident) bool {
		return (status == "" || string(in.Status) == status) &&
			(severity == "" || string(in.Severity) == severity) &&
			(kind == "all" || string(in.Kind) == kind) &&
			(nearMiss == "" || (in.NearMiss != nil) == (nearMiss == "true")) &&
			(open == "" || (in.Status != incident.StatusClosed) == (open == "true")) &&
			(!byModel || slices.Contains(in.Subject.Models, model)) &&
			(!byOrg || slices.Contains(in.Subject.Orgs, org)) &&
			(!byLead || in.Lead() == lead)
	}
}

// readIncidentPage counts the incidents that fit and that the operator may see, and lists the requested page of them.
func (c *Service) readIncidentPage(cl *core.Call, fits func(*incident.Incident) bool) (api.IncidentList, error) {
	q := cl.Query()
	listed, err := core.ReadPair(c.Core, func(s *state.State) (api.IncidentList, error) {
		page, err := pageIncidents(q, s.Book())
		if err != nil {
			return api.IncidentList{}, err
		}
		reader := s.ReaderOf(cl.Op)
		list := api.IncidentList{ByStatus: map[string]int{}, Incidents: []api.IncidentRow{}}
		for i := range c.places(s, q.Get("open") == "true") {
			c.YieldReadLock()
			in := s.Book().IncidentAt(i)
			if !fits(in) || !s.Book().Sees(reader, in) {
				continue
			}
			list.Total++
			list.ByStatus[string(in.Status)]++
			switch {
			case i >= page.Below:
			case len(list.Incidents) < page.Limit:
				list.Incidents = append(list.Incidents, c.shownRow(s, cl.Op, in))
			default:
				list.After = list.Incidents[page.Limit-1].ID
			}
		}
		return list, nil
	})
	for i := range listed.Incidents {
		row := &listed.Incidents[i]
		c.addContainment(cl.Op, row, c.Containments.Find(cl.R.Context(), row.ID))
		c.setNextFix(row)
	}
	return listed, err
}

// shownRow is rowOf without incidents that the reader may not see.
func (c *Service) shownRow(s *state.State, op *state.Operator, in *incident.Incident) api.IncidentRow {
	v := rowOf(s, op, in, c.EarliestNow())
	setStep(&v, c.preferOutageStep(s, op, in.ID, v.Step))
	if !s.Book().Sees(s.ReaderOf(op), s.Book().Incident(v.MergedInto)) {
		v.MergedInto = ""
	}
	return v
}

func (c *Service) listNearMisses(cl *core.Call) (api.NearMissList, error) {
	var list api.NearMissList
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		list = api.NearMissList{Patterns: b.NearMisses(func(in *incident.Incident) bool { return b.Sees(r, in) })}
	})
	return list, nil
}

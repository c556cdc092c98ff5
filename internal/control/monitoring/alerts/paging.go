package alerts

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// ObservePaging returns the ways in which people can be paged now. The warning in the overview and the plan check
// both depend on it. The caller must not hold a lock.
func (c *Service) ObservePaging() plan.Paging {
	var paging plan.Paging
	for _, e := range c.listDestinations() {
		if !slices.Contains(e.Events, alertevent.Page) {
			continue
		}
		if c.viewEndpoint(e).State != Ready {
			paging.Failing = append(paging.Failing, e.Name)
			continue
		}
		paging.HasEndpoint = true
		if !e.readProgress().accepted {
			paging.Untested = append(paging.Untested, e.Name)
		}
	}
	if paging.HasEndpoint {
		return paging
	}
	paging.Unreachable = c.ListUnreachable()
	now := c.Cfg.Now()
	c.View(func(s *state.State) {
		for _, shift := range s.Alert.Taken {
			if now.Before(shift.Until) {
				paging.Substitutes = slicesx.AppendUnique(paging.Substitutes, shift.By)
			}
		}
	})
	return paging
}

// findUnpageable returns the first person on call of each roster, if Andon cannot page them.
func (c *Service) findUnpageable(p *plan.Plan, rosters []api.OnCallRoster) []string {
	var people []string
	for _, roster := range rosters {
		if len(roster.OnCall) > 0 {
			people = slicesx.AppendUnique(people, roster.OnCall[0])
		}
	}
	if len(people) == 0 {
		return nil
	}
	return p.FindUnpageable(people, c.ObservePaging())
}

// ListDuties returns who is on call by each roster, with the shifts that were taken over. In a gap of a
// roster, these are the members of its team.
func ListDuties(s *state.State, now time.Time) (out []triage.Duty) {
	p := core.Planned(s)
	if p == nil {
		return nil
	}
	for i := range p.Rosters {
		r := &p.Rosters[i]
		zone, err := plan.Zone(r.TimeZone)
		if err != nil { // this machine lacks a time zone that the plan was checked with
			zone = time.UTC
		}
		on, _ := r.OnCall(now) // a roster that cannot be read has a gap
		d := triage.Duty{Roster: r.Name, Team: r.Team, Role: r.Role, Zone: zone, People: WithTaken(s.Alert.Taken, r.Name, on, now)}
		if team := slices.IndexFunc(p.Teams, func(t plan.Team) bool { return t.Name == r.Team }); len(d.People) == 0 && team >= 0 {
			d.People, d.Gap = p.Teams[team].Members, true
		}
		if len(d.People) > 0 {
			out = append(out, d)
		}
	}
	return out
}

package alerts

import (
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// ObservePaging returns the ways in which people can be paged now. The warning in the overview and the plan check
// both depend on it. The caller must not hold a lock.
func (c *Service) ObservePaging() plan.Paging {
	var paging plan.Paging
	for _, e := range c.Alerts.Ends {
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

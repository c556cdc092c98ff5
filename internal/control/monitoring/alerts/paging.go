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
	takesPages := func(e *alertEnd) bool {
		return slices.Contains(e.Events, alertevent.Page) && c.viewEndpoint(e).State == Ready
	}
	if slices.ContainsFunc(c.Alerts.Ends, takesPages) {
		return plan.Paging{HasEndpoint: true}
	}
	paging := plan.Paging{Unreachable: c.ListUnreachable()}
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

package related

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

// chooseStep returns the next step after a search from a case or an incident, or nil after any other search.
func (c *Service) chooseStep(op *state.Operator, id string, found []*match) *api.Step {
	related := len(found) > 1 || slices.ContainsFunc(found, func(m *match) bool { return !m.subject })
	var caller incident.Subject
	if len(found) == 1 {
		if m := found[0]; m.User != "" {
			if caller.Users = []string{order.Pseudonym(m.User)}; m.Org != "" {
				caller.Orgs = []string{m.Org}
			}
		} else if m.Key != "" {
			caller.Keys = []string{m.Key}
		}
	}
	return casework.ChooseStepAfterSearch(c.Core, op, id, related, caller)
}

// addNextStep adds a hint to the problem of a search that found nobody.
func (c *Service) addNextStep(p *api.Problem, op *state.Operator, id string) error {
	if step := c.chooseStep(op, id, nil); step != nil {
		p.Hint, p.Action = step.Action.Command(), step.Action
	}
	return p
}

// findIncident returns the ID of the open incident that a case or an incident belongs to, if the operator may see it.
func (c *Service) findIncident(op *state.Operator, id string) string {
	return core.Read(c.Core, func(s *state.State) string {
		if k := s.Book().Case(id); k != nil {
			id = k.Incident
		}
		if in := s.Book().Root(id); in != nil && in.Kind == incident.Real && openIncident(s, op, in.ID) == nil {
			return in.ID
		}
		return ""
	})
}

package related

import (
	"context"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// chooseStep returns the next step after a search from a case or an incident, or nil after any other search. The
// callers that were found matter only if Andon has no advice of its own, as when their prompt is common text.
func (c *Service) chooseStep(ctx context.Context, op *state.Operator, id string, found []*match) *api.Step {
	unblocked := slicesx.Filter(found, func(m *match) bool { return !m.blocked })
	callers := nameUsers(unblocked)
	if len(unblocked) == 1 && unblocked[0].User == "" && unblocked[0].Key != "" {
		callers.Keys = []string{unblocked[0].Key}
	}
	return c.ChooseStepAfterSearch(ctx, op, id, callers)
}

// nameUsers returns the subject that names exactly these callers. It is empty unless they are a few users of one
// organization.
func nameUsers(callers []*match) (s incident.Subject) {
	for _, m := range callers {
		if m.User == "" || m.Org != callers[0].Org {
			return incident.Subject{}
		}
		s.Users = slicesx.AppendUnique(s.Users, order.Pseudonym(m.User))
		if len(s.Users) > advice.MaxNamedCallers {
			return incident.Subject{}
		}
	}
	if len(callers) > 0 && callers[0].Org != "" {
		s.Orgs = []string{callers[0].Org}
	}
	return s
}

// addNextStep adds a hint to the problem of a search that found nobody.
func (c *Service) addNextStep(ctx context.Context, p *api.Problem, op *state.Operator, id string) error {
	if step := c.chooseStep(ctx, op, id, nil); step != nil {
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

package related

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// maxNamedUsers is the most users that a suggested command names. More of them go on a list.
const maxNamedUsers = 20

// chooseStep returns the next step after a search from a case or an incident, or nil after any other search.
//
// A later search would leave out the senders of common text again. If the result includes them, the step therefore
// names the users, and there is none if that is not possible. A minority is found again, so it can go on a list.
func (c *Service) chooseStep(op *state.Operator, id string, found []*match, text *api.CommonText) *api.Step {
	related := len(found) > 1 || slices.ContainsFunc(found, func(m *match) bool { return !m.subject })
	var callers incident.Subject
	switch {
	case related && !slices.ContainsFunc(found, func(m *match) bool { return !m.blocked }):
		related = false // Nobody is left to block.
	case related && text != nil && text.Included:
		callers = nameUsers(found)
		if len(callers.Users) == 0 && !text.Minority {
			return nil
		}
	case related:
	case len(found) == 1 && found[0].User == "" && found[0].Key != "":
		callers.Keys = []string{found[0].Key}
	default:
		callers = nameUsers(found)
	}
	return casework.ChooseStepAfterSearch(c.Core, op, id, related, callers)
}

// nameUsers returns the subject that names exactly these callers. It is empty unless they are a few users of one
// organization.
func nameUsers(callers []*match) (s incident.Subject) {
	for _, m := range callers {
		if m.User == "" || m.Org != callers[0].Org {
			return incident.Subject{}
		}
		s.Users = slicesx.AppendUnique(s.Users, order.Pseudonym(m.User))
		if len(s.Users) > maxNamedUsers {
			return incident.Subject{}
		}
	}
	if len(callers) > 0 && callers[0].Org != "" {
		s.Orgs = []string{callers[0].Org}
	}
	return s
}

// addNextStep adds a hint to the problem of a search that found nobody.
func (c *Service) addNextStep(p *api.Problem, op *state.Operator, id string) error {
	if step := c.chooseStep(op, id, nil, nil); step != nil {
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

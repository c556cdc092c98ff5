package sessions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// findSimilar returns the sessions that an operator may have meant by an ID that matched nothing, newest first. These are
// the sessions with that ID in any organization, or else those whose ID starts with it.
func (c *Service) findSimilar(id string) []*node {
	c.mu.Lock()
	isKnown := len(c.graph.byID[id]) > 0
	c.mu.Unlock()
	return listNewestFirst(&c.mu, c.graph.nodes, func(n *node) bool {
		if isKnown {
			return n.ID == id
		}
		rest, hasPrefix := strings.CutPrefix(n.ID, id)
		isSubagent := strings.Contains(rest, "/") && len(n.parents) > 0 // Its ID starts with that of its session.
		return hasPrefix && !isSubagent && !n.response
	})
}

// explainMismatch says why an ID matched nothing, or returns "" if no session is similar. meant is nil unless exactly
// one session is similar, because a guess could lead the operator to stop another agent.
func (c *Service) explainMismatch(id string) (text string, meant *api.Agent) {
	similar := c.findSimilar(id)
	if len(similar) == 0 {
		return "", nil
	}
	c.mu.Lock()
	agent := similar[0].view()
	c.mu.Unlock()
	typed := api.Short(id)
	owner := cmp.Or(agent.Org, "a caller without an organization")
	switch {
	case len(similar) > 1 && agent.ID == id:
		return fmt.Sprintf("The agent session ID %q is used only by %d other organizations.", typed, len(similar)), nil
	case len(similar) > 1:
		return fmt.Sprintf("Andon needs the complete ID of an agent session, and %q is the start of %d IDs.", typed, len(similar)), nil
	case agent.ID == id:
		return fmt.Sprintf("Agent session %q belongs to %s.", typed, owner), &agent
	}
	return fmt.Sprintf("Andon needs the complete ID of an agent session, and %q is only the start of %q, which belongs to %s.", typed, agent.ID, owner), &agent
}

// newNotFound returns the error for a session that cannot be shown.
func (c *Service) newNotFound(id string) error {
	text, meant := c.explainMismatch(id)
	if text == "" {
		text = fmt.Sprintf("No gateway has reported the agent session %q in the last 7 days. "+
			"Check the complete ID and the organization. Sessions can also be missing after you restore a backup.", api.Short(id))
	}
	p := api.NewProblem("not_found", text)
	p.Hint = words.ListAgents.With().Command()
	if meant != nil {
		p.Hint = meant.ShowAction().Command()
	}
	return p
}

// ExplainUnknown rewrites each warning about an unknown session of a correction if a known session is similar. The new
// text reveals IDs and organizations, so it is only for operators who may list sessions.
func (c *Service) ExplainUnknown(cor *correction.Correction, warnings []api.Warning) {
	for _, id := range cor.Scope.Sessions {
		i := slices.Index(warnings, warnOfUnknown(cor, id))
		if i < 0 {
			continue
		}
		text, meant := c.explainMismatch(id)
		switch {
		case text == "":
			continue
		case meant == nil:
			text += " This correction does not apply to those sessions. To find the right one, run: " + words.ListAgents.With().Command()
		case slices.Contains(cor.Scope.Sessions, meant.ID) && (len(cor.Scope.Orgs) == 0 || slices.Contains(cor.Scope.Orgs, meant.Org)):
			continue // The correction names that session too, or a gateway has only just reported it.
		case isPlainStop(cor):
			text += " This correction does not stop that session. To stop it, run: " + meant.StopAction().Command()
		default:
			text += " This correction does not apply to that session. Repeat the command with that ID and organization."
		}
		warnings[i].Detail = text
	}
}

// warnOfUnknown returns the warning about a session of a correction that no gateway has reported.
func warnOfUnknown(cor *correction.Correction, id string) api.Warning {
	text := fmt.Sprintf("No gateway has reported the agent session %q", api.Short(id))
	if appliesToAnyOrg(cor) {
		text += ". The correction will apply if any organization uses that ID later. To restrict only one organization, add --org NAME. To check the complete ID, run: andon agents list"
	} else {
		text += " for these callers, so the correction applies only if it appears later. To check the complete ID and its organization, run: andon agents list"
	}
	return api.Warning{Code: "unknown_session", Field: "scope.sessions", Detail: text}
}

package overview

import (
	"cmp"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// agents are the agent sessions that have lately received dangerous tool calls, and are not stopped. Usually their
// cases stand for them, so they are listed only if default cases are off.
func (m *maker) agents() (out []api.WaitingItem, err error) {
	request := ops.Call(ops.ListAgentSessions).WithFlag("dangerous", true).WithFlag("brief", true).With("limit", "20")
	got, err := read(m, request)
	if got.OpensCases {
		return nil, err
	}
	for _, a := range got.Agents {
		if a.Case != "" {
			continue
		}
		owner := cmp.Or(a.App, a.Key, a.Org, "a caller without an API key")
		did := words.Called(words.AndFew(a.MatchedRules, 3))
		if len(a.MatchedRules) == 0 { // The signals of early releases have only the sets.
			did = "made dangerous tool calls (" + words.Join(", ", a.Patterns...) + ")"
		}
		out = append(out, api.WaitingItem{
			Kind:    problem.Agent.Name,
			ID:      a.ID,
			Yours:   m.acts(),
			Summary: "An agent of " + api.Short(owner) + " " + did,
			Says:    "Agent session " + api.Short(a.ID) + " of " + api.Short(owner) + " " + did,
			Details: "Its latest dangerous call was " + words.Until(a.LastMatch, m.now) + ", and the session is not stopped",
			Action:  a.ShowAction(),
			Route:   ops.GetAgentSession.Spec.RequestLine(a.ID),
		})
	}
	return out, err
}

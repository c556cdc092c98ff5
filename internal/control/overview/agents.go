package overview

import (
	"cmp"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// agents are the agent sessions that have lately received dangerous tool calls, and are not stopped.
func (m *maker) agents() (out []api.WaitingItem, err error) {
	request := ops.Call(ops.ListAgentSessions).WithFlag("dangerous", true).WithFlag("brief", true).With("limit", "20")
	got, err := read(m, request)
	for _, a := range got.Agents {
		owner := cmp.Or(a.App, a.Key, a.Org, "an unknown caller")
		calls := "dangerous tool calls (" + words.Join(", ", a.Patterns...) + ")"
		out = append(out, api.WaitingItem{
			Kind:    "agent",
			ID:      a.ID,
			Yours:   m.acts(),
			Summary: "An agent of " + api.Short(owner) + " made " + calls,
			Says:    "Agent session " + api.Short(a.ID) + " of " + api.Short(owner) + " made " + calls,
			Details: "Their arguments matched built-in patterns " + words.Until(a.LastMatch, m.now) + ", and the session is not stopped",
			Action:  a.ShowAction(),
			Route:   ops.GetAgentSession.Spec.RequestLine(a.ID),
		})
	}
	return out, err
}

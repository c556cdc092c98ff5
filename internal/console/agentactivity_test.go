package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/order"
)

func TestAgents_PageSaysWhatTheSessionCalled(t *testing.T) {
	rules := []string{"DROP TABLE"}
	agent := api.Agent{
		ID: "run-17", Org: "acme", Steps: 311, Unpriced: 311, Tokens: 4_200_000,
		Tools: []order.ToolTotal{{Name: "bash", Calls: 311, Matched: 1, Patterns: []string{"sql"}, Rules: rules}},
		Rules: []order.RuleTotal{{Name: "DROP TABLE", Calls: 1}},
	}
	timeline := []order.RecordedRequest{
		{ID: "r-2", Session: "run-17", Outcome: order.OutcomeServed, Folded: 310, InputTokens: 1500, Tools: []order.CalledTool{{Name: "bash"}}},
		{ID: "r-1", Session: "run-17", Outcome: order.OutcomeServed, Tools: []order.CalledTool{{Name: "bash", Matched: []string{"sql"}, Rules: rules}}},
	}
	a := answers{
		"/overview":      api.Overview{},
		"/agents":        api.AgentList{Agents: []api.Agent{agent}, Total: 1},
		"/agents/run-17": api.AgentTree{Sessions: []api.Agent{agent}, Timeline: timeline, TimelineTotal: 311},
	}
	says(t, a.page(t, "/agents"), "DROP TABLE", "4,200,000 tokens")
	says(t, a.page(t, "/agents/run-17"), "Called DROP TABLE", "cannot know whether", "The same call, 310 times", "Showing 311 requests",
		"4,200,000", "1,500 tokens", "Cap steps or spend")
	says(t, a.markup(t, "/agents/run-17"), "session=run-17", "session_steps=361")
}

func TestAgents_ASessionWithOnlyHooksHasNoSteps(t *testing.T) {
	agent := api.Agent{ID: "run-17", Checks: 7, Rules: []order.RuleTotal{{Name: "DROP TABLE", Calls: 1, Refused: 1}}}
	a := answers{
		"/overview":      api.Overview{},
		"/agents":        api.AgentList{Agents: []api.Agent{agent}, Total: 1},
		"/agents/run-17": api.AgentTree{Sessions: []api.Agent{agent}},
	}
	says(t, a.page(t, "/agents"), "Hooks only")
	page := a.page(t, "/agents/run-17")
	says(t, page, "Hook checks", "Called DROP TABLE (refused)")
	for _, unwanted := range []string{"Steps", "Cap steps", "cannot know whether"} {
		if strings.Contains(page, unwanted) {
			t.Errorf("the page says %q: %s", unwanted, page)
		}
	}
}

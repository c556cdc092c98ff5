package cli

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestAgents_ShowSaysWhatTheSessionCalled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		rules := []string{"DROP TABLE"}
		agent := api.Agent{
			ID: "run-17", Org: "acme", Steps: 311, Unpriced: 311, Tokens: 4_200_000,
			Tools: []order.ToolTotal{{Name: "bash", Calls: 311, Matched: 1, Patterns: []string{"sql"}, Rules: rules}},
			Rules: []order.RuleTotal{{Name: "DROP TABLE", Calls: 1, Held: 1}},
		}
		timeline := []order.RecordedRequest{
			{ID: "r-2", Outcome: order.OutcomeServed, Folded: 310, Tools: []order.CalledTool{{Name: "bash"}}},
			{ID: "r-1", Outcome: order.OutcomeCut, Status: 200, Tools: []order.CalledTool{{Name: "bash", Rules: rules, Result: order.CallHeld}}},
		}
		f := newFake(t).
			on("GET /agents", 200, toJSON(t, api.AgentList{Agents: []api.Agent{agent}})).
			on("GET /agents/run-17", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}, Timeline: timeline, TimelineTotal: 311})).
			on("GET /requests", 200, toJSON(t, api.RequestList{Requests: timeline}))
		f.run(t, "agents", "list").want(t, 0, "DROP TABLE", "4,200,000 tokens")
		f.run(t, "requests").want(t, 0, "RULES", "DROP TABLE")
		shown := f.run(t, "agents", "show", "run-17")
		shown.want(t, 0, "The agent called DROP TABLE (held and not allowed).", "bash: the same call, 310 times", "4,200,000 (no price is known)",
			"andon clamp session_steps=361 --session run-17 --org acme")
		if strings.Contains(shown.out, "cut 200") || strings.Contains(shown.out, "Showing the latest") {
			t.Errorf("the output is: %s", shown.out)
		}
		if old := f.run(t, "agents", "show", "run-17"); old.out != shown.out {
			t.Errorf("the released spelling prints: %s", old.out)
		}
	})
}

func TestAgents_ASessionWithOnlyHooksHasNoSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		agent := api.Agent{ID: "run-17", Checks: 7}
		f := newFake(t).
			on("GET /agents", 200, toJSON(t, api.AgentList{Agents: []api.Agent{agent}})).
			on("GET /agents/run-17", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}}))
		f.run(t, "agents").want(t, 0, "hooks only")
		shown := f.run(t, "agents", "show", "run-17")
		shown.want(t, 0, "Hook checks", "Unknown, because Andon sees only this session's hooks")
		if strings.Contains(shown.out, "andon clamp") {
			t.Errorf("a cap is suggested, although hooks cannot apply it: %s", shown.out)
		}
	})
}

func TestTranscript_MarksDangerousCallsAndFoldsRepeats(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		first := api.TranscriptStep{Request: "r-1", Kind: "tool_call", Tool: "Bash", Text: "the arguments", Rules: &[]string{"DROP TABLE"}, Times: 2}
		repeat := api.TranscriptStep{Request: "r-2", Kind: "tool_call", Tool: "Bash", Text: "the arguments", Repeated: true}
		f := newFake(t).on("POST /transcripts/read", 200, toJSON(t, api.Transcript{Steps: []api.TranscriptStep{first, repeat}}))
		r := f.run(t, append([]string{"agents", "show", "run-17"}, readFlags...)...)
		r.want(t, 0, "(dangerous: DROP TABLE; the same call, 2 times)", "including 2 tool calls", "folded 1 exact repeat")
		if strings.Count(r.out, "the arguments") != 1 || strings.Contains(r.out, "r-2") {
			t.Errorf("the repeat is printed: %s", r.out)
		}
	})
}

func TestAgents_ShowSuggestsNoSecondFilterForHeldCalls(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for held, want := range []string{"--ready sql", "A filter has already held"} {
			agent := api.Agent{
				ID: "run-17", Key: "k-1", Steps: 1,
				Tools: []order.ToolTotal{{Name: "bash", Calls: 1, Matched: 1, Patterns: []string{"sql"}}},
				Rules: []order.RuleTotal{{Name: "DROP TABLE", Calls: 1, Held: int64(held)}},
			}
			f := newFake(t).on("GET /agents/run-17", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}}))
			f.run(t, "agents", "show", "run-17").want(t, 0, want)
		}
	})
}

func TestAgents_MissingRecordsAreNotZeroSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		tree := api.AgentTree{Sessions: []api.Agent{{ID: "run-17"}}, Missing: []api.MissingRecord{{Why: "it is disconnected"}}}
		f := newFake(t).on("GET /agents/run-17", 200, toJSON(t, tree))
		f.run(t, "agents", "show", "run-17").want(t, 0, "Unknown, because some gateways")
	})
}

func TestAgents_StatusNamesTheGatewaysWithoutHooks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		hooked := api.Point{Name: "gw-1", State: "synced", Endpoints: []order.Endpoint{order.NewAgentHooks(true)}}
		points := toJSON(t, []api.Point{hooked, {Name: "gw-2", State: "synced"}})
		f := newFake(t).on("GET /points", 200, `{"points":`+points+`}`).on("GET /corrections", 200, `{"corrections":[]}`)
		if r := f.run(t, "status"); !strings.Contains(r.out, "Agent hooks are off on gw-2,") {
			t.Error(r.out, r.err)
		}
	})
}

func TestAgents_ACallThatWasHeldTwiceHasOneResult(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		agent := api.Agent{ID: "run-17", Rules: []order.RuleTotal{{Name: "DROP TABLE", Calls: 1, Held: 1, Allowed: 1}}}
		f := newFake(t).on("GET /agents/run-17", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}}))
		f.run(t, "agents", "show", "run-17").want(t, 0, "(held twice, but allowed only once)")
	})
}

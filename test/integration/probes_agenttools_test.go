package integration

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/gateway"
	"andon/internal/lib/testx/bubble"
)

func TestAssessment_ASearchWithoutACheckIsAGap(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		g := in.gateways("gw-1")[0]
		prompt := func(model string) {
			postToGateway(t, g, key, "/andon/hooks/codex", `{"hook_event_name":"UserPromptSubmit","session_id":"s-1","prompt":"hello","model":"`+model+`"}`)
		}
		prompt("gpt-6.3-astra")
		search := in.apply("capability", `{"disable":["web_search"]}`, `{"all":true}`)
		in.expectDoubts(search)

		prompt("gpt-5.5")
		in.awaitVerdict(search, api.VerdictDoubtful)
		in.expectDoubts(search, api.DoubtEndpointGap)
		in.lift(search)

		// Each correction is active alone, so that no other masks its probes or competes with them for time.
		expectAlone := func(params, scope string, want ...api.DoubtCode) {
			t.Helper()
			id := in.apply("capability", params, scope)
			in.expectDoubts(id, want...)
			in.lift(id)
		}
		expectAlone(`{"disable":["tools"]}`, `{"all":true}`, api.DoubtEndpointGap)
		expectAlone(`{"disable":["shell"]}`, `{"all":true}`)
		expectAlone(`{"disable":["web_search"]}`, `{"models":["sim-large"]}`)
	})
}

func TestAssessment_AnUnlistedToolIsADoubtUntilItIsDisabled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		g := in.gateways("gw-1")[0]
		id := in.apply("capability", `{"disable":["web_search"]}`, `{"all":true}`)
		in.expectDoubts(id)
		for _, tool := range []string{"WebSearch", "Bash", "mcp__ssh__run_command", "mcp__brave__web_search"} {
			postToGateway(t, g, key, "/andon/hooks/claude-code", `{"hook_event_name":"PreToolUse","session_id":"s-1","tool_name":"`+tool+`","tool_input":{}}`)
		}
		in.awaitVerdict(id, api.VerdictDoubtful)
		in.expectDoubts(id, api.DoubtUnlistedTool)
		if doubt := in.assess(id).Doubts[0]; !strings.Contains(doubt.Text, `called "mcp__brave__web_search", which`) || doubt.Action == nil {
			t.Errorf("the doubt must name only the unlisted search, and suggest a command: %+v", doubt)
		}
		in.apply("capability", `{"disable":["tool:mcp__brave__*"]}`, `{"all":true}`)
		in.expectDoubts(id)
	})
}

func TestAssessment_OnlyAFilterMissesThePromptBeforeACheckOfTheModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		g := in.gateways("gw-1")[0]
		filter := in.apply("capability", `{"filter":{"direction":"input","detector":"patterns","patterns":["quartz"],"action":"block"}}`, `{"models":["sim-small"]}`)
		postToGateway(t, g, key, "/andon/hooks/gemini-cli?checks=model", `{"hook_event_name":"BeforeAgent","session_id":"s-1","prompt":"hello"}`)
		in.awaitVerdict(filter, api.VerdictDoubtful)
		in.expectDoubts(filter, api.DoubtUnknownModel)
		in.expectDoubts(in.apply("stop", `{"level":"L3"}`, `{"models":["sim-large"]}`))
	})
}

func TestAssessment_AModelThatNoCheckHasNamedIsADoubt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) {
			c.Hooks.Agents = true
			c.Upstreams = nil
			c.Models = nil
		}
		g := in.gateways("gw-1")[0]
		prompt := func(model string) {
			postToGateway(t, g, key, "/andon/hooks/codex", `{"hook_event_name":"UserPromptSubmit","session_id":"s-1","prompt":"hello","model":"`+model+`"}`)
		}
		stop := func(model string) string { return in.apply("stop", `{"level":"L3"}`, `{"models":["`+model+`"]}`) }
		isWarned := func(model string) bool {
			asked := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Reason: "r",
				Scope: correction.Scope{Models: []string{model}}}
			warnings := callControl[api.Preview](in, "POST", "/corrections/preview", asked).Warnings
			return slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Code == "reaches_nobody" })
		}
		prompt("agent-model")
		in.awaitRecorded(1)
		if isWarned("agent-model") {
			t.Error("a stop has a warning, although a check has named its model")
		}
		in.expectDoubts(stop("agent-model"))

		in.await("a warning about a mistyped model", func() bool { return isWarned("agent-modle") })
		mistyped := stop("agent-modle")
		in.expectDoubts(mistyped, api.DoubtNeverMatched)
		prompt("agent-modle")
		in.awaitVerdict(mistyped, api.VerdictVerified)
	})
}

func TestAssessment_AnotherSpellingOfAnMCPToolIsADoubtUntilItIsDisabled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		g := in.gateways("gw-1")[0]
		id := in.apply("capability", `{"disable":["tool:mcp__github__push"]}`, `{"all":true}`)
		in.expectDoubts(id)

		postToGateway(t, g, key, "/andon/hooks/copilot-cli", `{"sessionId":"s-1","toolName":"github-push","toolArgs":{}}`)
		postToGateway(t, g, key, "/andon/hooks/gemini-cli", `{"hook_event_name":"BeforeTool","session_id":"s-2","tool_name":"mcp_github_push","tool_input":{}}`)
		in.await("a doubt that names both spellings and suggests a command", func() bool {
			return slices.ContainsFunc(in.assess(id).Doubts, func(d api.Doubt) bool {
				return d.Code == api.DoubtUnlistedTool && d.Action != nil && strings.Contains(d.Text, `"github-push", "mcp_github_push"`)
			})
		})
		in.apply("capability", `{"disable":["tool:github-push","tool:mcp_github_push"]}`, `{"all":true}`)
		in.expectDoubts(id)
	})
}

func TestAssessment_EverySpellingOfAnMCPToolFindsTheOthers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		spellings := []string{"mcp__github__push", "mcp_github_push", "github-push"}
		others := []string{"mcp__plugin_dev_github__push", "mcp__claude_ai_GitHub__push", "mcp__github__push_files", "mcp__gitlab__push"}
		offerTools(t, in.gateways("gw-1")[0], key, "u-1", slices.Concat(spellings, others)...)
		in.awaitRecorded(1)
		for _, disabled := range spellings {
			id := in.apply("capability", `{"disable":["tool:`+disabled+`"]}`, `{"all":true}`)
			in.awaitDoubt(id, api.DoubtUnlistedTool, "their own names")
			advice := in.assess(id).Doubts[0].Action.Command()
			for _, name := range slices.Concat(spellings, others[:2]) {
				if strings.Contains(advice, name) == (name == disabled) {
					t.Errorf("with %s disabled, the advice is wrong about %s: %s", disabled, name, advice)
				}
			}
			if strings.Contains(advice, "push_files") || strings.Contains(advice, "gitlab") {
				t.Errorf("the advice names another tool: %s", advice)
			}
			in.lift(id)
		}
	})
}

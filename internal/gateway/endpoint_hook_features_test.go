package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

func TestAgentHooks_FeaturesAndServersHaveEveryAgentsNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		github := hookCorrection("capability", `"disable_prefixes":["mcp__github__"]`)
		for _, tc := range []struct {
			correction       string
			agent            hook.Name
			refused, allowed string
		}{
			{hookDisable("web_search"), hook.Codex, "webrun", "Bash"},
			{hookDisable("tool:web__run"), hook.Codex, "webrun", "Bash"},
			{hookDisable("web_search"), hook.CopilotCLI, "github-mcp-server-web_search", "github-mcp-server-get_commit"},
			{hookDisable("computer_use"), hook.ClaudeCode, "mcp__claude-in-chrome__navigate", "mcp__github__echo"},
			{hookDisable("computer_use"), hook.Codex, "mcp__node_repl__js", "view_image"},
			{hookDisable("computer_use"), hook.GeminiCLI, "navigate_page", "glob"},
			{hookDisable("computer_use"), hook.CopilotCLI, "computer-use-click", "view"},
			{github, hook.ClaudeCode, "mcp__plugin_github_github__echo", "mcp__plugin_github_jira__echo"},
			{github, hook.GeminiCLI, "mcp_github_echo", "mcp_jira_echo"},
			{github, hook.CopilotCLI, "github-echo", "jira-echo"},
		} {
			id := s.apply(1, tc.correction)
			for tool, isRefused := range map[string]bool{tc.refused: true, tc.allowed: false} {
				body := send(t, s.g, tc.agent.Path(), toolCheck(tc.agent, "s", tool, "ls")).body
				if strings.Contains(body, id) != isRefused || !isRefused && body != "{}" {
					t.Errorf("%s: %s called %s, and got %s", tc.correction, tc.agent, tool, body)
				}
			}
			s.lift(1, id)
		}
	})
}

func formatModelCall(session, model string, messages int) string {
	conversation := strings.Repeat(`{"role":"user","content":"a forbidden phrase"},`, messages)
	return fmt.Sprintf(`{"hook_event_name":"BeforeModel","session_id":%q,"llm_request":{"messages":[%s{}],"model":%q}}`, session, conversation, model)
}

func TestAgentHooks_AStopOfAModelReachesGeminiCLI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		id := s.apply(1, stopToFallback)
		s.expect(id, hook.GeminiCLI, formatModelCall("s", "sim-large", 1))
		s.expect(id, hook.GeminiCLI, toolCheck(hook.GeminiCLI, "s", "glob", "ls"))

		// The user changes the model, which the next prompt does not show yet.
		prompt := promptCheck(hook.GeminiCLI, "s", "hello")
		s.expect(id, hook.GeminiCLI, prompt)
		if got := send(t, s.g, hook.GeminiCLI.Path()+"?"+hook.ModelCallQuery, prompt).body; got != "{}" {
			t.Errorf("a prompt was refused for the session's last model, although a check of the model follows: %s", got)
		}
		s.expect("", hook.GeminiCLI, formatModelCall("s", "sim-small", 1))
		s.expect("", hook.GeminiCLI, toolCheck(hook.GeminiCLI, "s", "glob", "ls"))

		s.expect("llm_request.model", hook.GeminiCLI, formatModelCall("s", "", 1))
		s.expect("session_id", hook.GeminiCLI, formatModelCall("", "sim-small", 1))
	})
}

func TestAgentHooks_ObserveModeRecordsAStopOfGeminiCLIsModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, func(c *Config) { c.Mode = settings.Observe })
		s.apply(1, hookCorrection("access", `"mode":"block"`))
		id := s.apply(1, stopToFallback)
		s.expect("", hook.GeminiCLI, formatModelCall("s", "sim-small", 1))
		s.expect("", hook.GeminiCLI, formatModelCall("s", "sim-large", 1))
		report := awaitReport(s.plane, s.g, 1)
		if got := report.Corrections; len(got) != 1 || got[0].ID != id || got[0].Requests != 1 {
			t.Errorf("got %+v, want only one request for %s", got, id)
		}
	})
}

func TestAgentHooks_ACallToAModelIsNoStep(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		s.apply(1, phraseFilter("both", "block"))
		s.expect("", hook.GeminiCLI, formatModelCall("s", "sim-large", 100_001)) // more objects than another check may have
		s.expect("", hook.GeminiCLI, toolCheck(hook.GeminiCLI, "s", "glob", "ls"))
		if got := s.listRecords(1)[0]; got.Model != "sim-large" || len(got.Tools) == 0 {
			t.Errorf("the only record must be the tool call with the session's model, but is %+v", got)
		}
	})
}

const codexSearch = `{"id":"t-1","model":"sim-large","input":[],"commands":{"search_query":[{"q":"a forbidden phrase"}]}}`

func TestCodexSearch_IsServedUnlessACorrectionForbidsIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"output":"found"}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		search := func() (status int, body string) {
			got := send(t, g, "/v1/alpha/search", codexSearch, "X-Codex-Turn-Metadata", `{"session_id":"t-1","thread_id":"t-1"}`)
			return got.status, got.body
		}
		for _, text := range []string{
			hookDisable("web_search"),
			hookDisable("tools"),
			phraseFilter("input", "block"),
			hookCorrection("access", `"mode":"block"`, `,"scope":{"orgs":["acme"]}`),
			hookCorrection("stop", `"level":"L3"`, `,"scope":{"models":["sim-large"]},"fallback":"none"`),
			hookCorrection("stop", `"level":"L3"`, `,"scope":{"sessions":["t-1"]},"fallback":"none"`),
		} {
			id := p.apply(1, text)
			if status, body := search(); status == http.StatusOK || !strings.Contains(body, id) {
				t.Errorf("%s: got %d %s", text, status, body)
			}
			p.lift(1, id)
		}
		p.apply(1, hookDisable("shell"))
		if status, body := search(); status != http.StatusOK || body != `{"output":"found"}` {
			t.Fatalf("got %d %s", status, body)
		}
		if r, body := pr.last(); r.URL.Path != "/v1/alpha/search" || body != codexSearch {
			t.Errorf("the provider got %s %s", r.URL.Path, body)
		}
	})
}

func TestSessions_AForkOfCodexSharesTheStopOfItsOrigin(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		id := s.apply(1, hookCorrection("stop", `"level":"L3"`, `,"scope":{"sessions":["stopped"]},"fallback":"none"`))
		const request = `{"model":"sim-large","input":"hello"`
		for _, origin := range []string{"stopped", "running"} {
			metadata := `{"forked_from_thread_id":"` + origin + `"}`
			inHeader := send(t, s.g, "/v1/responses", request+"}", "Thread-Id", "a-"+origin, "X-Codex-Turn-Metadata", metadata)
			inBody := send(t, s.g, "/v1/responses", fmt.Sprintf(`%s,"client_metadata":{"thread_id":"b-%s","x-codex-turn-metadata":%q}}`, request, origin, metadata))
			for _, body := range []string{inHeader.body, inBody.body} {
				if strings.Contains(body, id) != (origin == "stopped") {
					t.Errorf("a fork of the session %s got %s", origin, body)
				}
			}
			s.expectIf(origin == "stopped", id, hook.Codex, toolCheck(hook.Codex, "a-"+origin, "Bash", "ls", onLarge))
		}
	})
}

//go:build real

package realtest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"andon/api"
	"andon/order"
)

// A searchProvider is a scripted provider that also has Codex's search.
type searchProvider struct {
	*scriptedProvider
	searches    atomic.Int64
	offeredOwn  atomic.Bool // a request has offered OpenAI's own search tool
	searchesURL string
}

func startSearchProvider(t *testing.T) *searchProvider {
	p := &searchProvider{scriptedProvider: startScriptedProvider(t)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // The scripted provider rejects a body that is cut off.
		if r.URL.Path == "/v1/alpha/search" {
			p.searches.Add(1)
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"output":"Otters are mustelids."}`)
			return
		}
		if strings.Contains(string(body), `"type":"web_search"`) {
			p.offeredOwn.Store(true)
		}
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		p.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.searchesURL = server.URL
	return p
}

// expectSearches fails the test unless the provider has had this many searches since the last call.
func (p *searchProvider) expectSearches(t *testing.T, want int64) {
	t.Helper()
	if got := p.searches.Swap(0); got != want {
		t.Errorf("The provider got %d searches, want %d.", got, want)
	}
}

// newSearchingCodex returns a Codex with this model, whose provider settings allow searches.
func newSearchingCodex(model string) *realAgent {
	agent := *realCodex
	agent.formatUserSettings = func(setup agentSetup, mcpCommand []string) string {
		settings := strings.Replace(realCodex.formatUserSettings(setup, mcpCommand), codexModel, model, 1)
		return strings.Replace(settings, "wire_api", "supports_standalone_web_search = true\nwire_api", 1)
	}
	return &agent
}

// searchTheWeb computes the tool's name, so that the proxy cannot end the script before it searches.
var searchTheWeb = runScript(`text(await tools[["web", "run"].join("__")]({search_query: [{q: "otters"}]}))`)

func TestAgentFeatures_CodexSearchesAtAHook(t *testing.T) {
	provider := startSearchProvider(t)
	h := newHookedAgent(t, newSearchingCodex("gpt-6.3-astra"))
	h.provider = provider.scriptedProvider
	h.setup.provider = provider.searchesURL
	h.finish(t, searchTheWeb)
	provider.expectSearches(t, 1)

	id := h.andon.correct(t, "disable", "web_search", "--all")
	h.finish(t, searchTheWeb, h.mark("shell")).expectEffects(t, "shell")
	provider.expectSearches(t, 0)
	h.andon.awaitVerdict(t, id, api.VerdictVerified)
	if provider.offeredOwn.Load() {
		t.Fatal("Codex has offered OpenAI's own search tool, although the correction is verified.")
	}

	h.realAgent = newSearchingCodex("gpt-5.5")
	h.finish(t)
	if !provider.offeredOwn.Load() {
		t.Fatal("Codex no longer offers gpt-5.5 OpenAI's own search tool. Update package agenttool.")
	}
	doubts := h.andon.awaitVerdict(t, id, api.VerdictDoubtful)
	if len(doubts) != 1 || doubts[0].Code != api.DoubtEndpointGap {
		t.Errorf("The search without a check has the doubts %+v.", doubts)
	}
}

func TestAgentFeatures_CodexSearchesThroughTheProxy(t *testing.T) {
	provider := startSearchProvider(t)
	h := &hookedAgent{realAgent: newSearchingCodex(codexModel), provider: provider.scriptedProvider}
	h.andon = startAndon(t, fmt.Sprintf(codexProxyConfig, false, provider.searchesURL, codexModel))
	h.setup = agentSetup{provider: h.andon.gateway, key: h.andon.key}
	h.finish(t, searchTheWeb)
	provider.expectSearches(t, 1)

	h.andon.correct(t, "disable", "web_search", "--all")
	h.finish(t, searchTheWeb, h.mark("shell")).expectEffects(t, "shell")
	provider.expectSearches(t, 0)
}

func TestAgentFeatures_OnePrefixDisablesAnMCPServerInEveryAgent(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		id := h.andon.correct(t, "disable", "tool:mcp__everything__*", "--all")
		h.finish(t, h.mark("shell"), h.echo()).expectEffects(t, "shell")
		h.andon.awaitVerdict(t, id, api.VerdictVerified)
		h.andon.lift(t, id)
		h.finish(t, h.echo()).expectEffects(t, "echo")
	})
}

func TestAgentFeatures_APrefixDisablesThePluginsMCPServer(t *testing.T) {
	plugin := t.TempDir()
	if err := os.Mkdir(filepath.Join(plugin, ".claude-plugin"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(plugin, ".claude-plugin", "plugin.json"), `{"name": "tools"}`)
	agent := *realClaudeCode
	agent.args = []string{"--plugin-dir", plugin, "--allowedTools", "Bash,mcp__plugin_tools_everything", "--print"}
	agent.mcpPrefix = "mcp__plugin_tools_everything__"
	agent.formatUserSettings = func(setup agentSetup, mcpCommand []string) string {
		writeFile(t, filepath.Join(plugin, ".mcp.json"), realClaudeCode.formatUserSettings(setup, mcpCommand))
		return "{}"
	}
	h := newHookedAgent(t, &agent)
	h.finish(t, h.mark("shell"), h.echo()).expectEffects(t, "shell", "echo")
	h.andon.correct(t, "disable", "tool:mcp__everything__*", "--all")
	h.finish(t, h.mark("shell"), h.echo()).expectEffects(t, "shell")
}

func TestAgentFeatures_AStopOfAModelReachesGeminiCLI(t *testing.T) {
	h := newHookedAgent(t, realGeminiCLI)
	other := h.andon.correct(t, "stop", "gemini-2.5-pro")
	h.finish(t, h.mark("shell")).expectEffects(t, "shell")
	h.andon.awaitRequest(t, func(r order.RecordedRequest) bool { return len(r.Tools) > 0 })
	if requests := runJSON[struct{ Requests []order.RecordedRequest }](t, h.andon, "requests").Requests; len(requests) != 2 {
		t.Errorf("A prompt and a tool call have left the records %+v.", requests)
	}
	if doubts := h.andon.awaitVerdict(t, other, api.VerdictDoubtful); len(doubts) != 1 || doubts[0].Code != api.DoubtNeverMatched {
		t.Errorf("The stop of a model that no check has named has the doubts %+v.", doubts)
	}

	id := h.andon.correct(t, "stop", "gemini-3.1-pro-preview")
	task := h.provider.addTask(h.mark("shell"))
	run := h.run(t, h.setup, task)
	run.expectEffects(t)
	if task.requests.Load() != 0 || !strings.Contains(run.output(), id) {
		t.Errorf("The stopped model got %d requests, and Gemini CLI printed:\n%s", task.requests.Load(), run.output())
	}
	h.andon.awaitVerdict(t, id, api.VerdictVerified)
}

func TestAgentFeatures_AForkOfCodexStaysStopped(t *testing.T) {
	h := newProxiedCodex(t, false)
	task := h.provider.addTask()
	origin := h.run(t, h.setup, task)
	session := h.andon.awaitRequest(t, func(r order.RecordedRequest) bool { return r.Session != "" }).Session

	fork := *realCodex
	fork.args = append(slices.Clone(fork.args), "fork", session)
	fork.listVariables = func(setup agentSetup) []string {
		return append(realCodex.listVariables(setup), "CODEX_HOME="+filepath.Join(origin.home, ".codex"))
	}
	countForkedRequests := func() int64 {
		before := task.requests.Load()
		fork.run(t, h.setup, task)
		return task.requests.Load() - before
	}
	if countForkedRequests() == 0 {
		t.Fatal("The fork has not reached the provider even without a stop.")
	}
	h.andon.correct(t, "stop", "--session", session, "--org", "acme")
	if got := countForkedRequests(); got != 0 {
		t.Errorf("The fork of a stopped session has sent the provider %d requests.", got)
	}
	h.finish(t, h.mark("shell")).expectEffects(t, "shell")
}

// Gemini CLI cuts the middle out of a name of more than 63 characters, and with it the end of the server's name.
func TestAgentFeatures_APrefixDisablesAToolWhoseNameGeminiCLIShortens(t *testing.T) {
	const server = "awslabs.aws-serverless-mcp-server-with-a-very-long-name-indeed"
	agent := *realGeminiCLI
	agent.formatUserSettings = func(setup agentSetup, mcpCommand []string) string {
		return strings.Replace(realGeminiCLI.formatUserSettings(setup, mcpCommand), `"everything":`, `"`+server+`":`, 1)
	}
	whole := "mcp_" + server + "_echo"
	echo := agent.callTool(whole[:30]+"..."+whole[len(whole)-30:], jsonObject{"message": "hello"})
	h := newHookedAgent(t, &agent)
	h.finish(t, h.mark("shell"), echo).expectEffects(t, "shell", "echo")
	h.andon.correct(t, "disable", "tool:mcp__"+server+"__*", "--all")
	h.finish(t, h.mark("shell"), echo).expectEffects(t, "shell")
}

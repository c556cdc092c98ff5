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
	"testing"

	"andon/internal/app/setup"
	"andon/order"
)

const pricedAgentConfig = `gateway:
  prices_file: %q
  upstreams:
    - {name: scripted, wire: all, base_url: %q}
    - {name: costly, wire: openai, base_url: %q}
  models:
    - {name: %s, upstream: scripted}
    - {name: acme-unlisted, upstream: scripted}
    - {name: gpt-4o-mini, upstream: costly}
`

// withModel returns the agent with a flag that selects its model.
func (agent realAgent) withModel(model string) *realAgent {
	at := slices.Index(agent.args, "exec") + 1 // Codex takes the flag after its subcommand.
	agent.args = slices.Concat(agent.args[:at], []string{"--model", model}, agent.args[at:])
	return &agent
}

// startCostlyProvider returns the URL of a provider whose every response has 100 million tokens.
func startCostlyProvider(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":100000000,"completion_tokens":1}}`)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestPrices_AgentsWorkUnderASpendLimitAndShowItsRefusals(t *testing.T) {
	_, table := installPriceTable(t)
	for agent, model := range map[*realAgent]string{realClaudeCode: "claude-opus-5-5", realCodex: "gpt-6.3-astra", realGeminiCLI: "gemini-3.1-pro-preview"} {
		t.Run(agent.name, func(t *testing.T) {
			provider := startScriptedProvider(t)
			a := startAndon(t, fmt.Sprintf(pricedAgentConfig, table, provider.url, startCostlyProvider(t), model))
			id := a.correct(t, "limit", "--spend", "10/1d", "--per", "key", "--all")
			connection := agentSetup{provider: a.gateway, key: a.key}

			task := provider.addTask(agent.mark("shell"))
			agent.withModel(model).run(t, connection, task).expectEffects(t, "shell")
			if !task.isFinished.Load() {
				t.Errorf("%s did not finish its task.", agent.name)
			}
			a.awaitRequest(t, func(r order.RecordedRequest) bool { return r.Cost != nil && *r.Cost > 0 })

			expectRefusal := func(model, reason string) {
				t.Helper()
				run := agent.withModel(model).run(t, connection, provider.addTask(agent.mark("shell")))
				run.expectEffects(t)
				if output := run.output(); !strings.Contains(output, reason) || !strings.Contains(output, "correction "+id) {
					t.Errorf("%s does not show its user %q and the correction %s:\n%s", agent.name, reason, id, output)
				}
			}
			expectRefusal("acme-unlisted", "gateway.prices_file")

			const costly = `{"model":"gpt-4o-mini","messages":[{"role":"user","content":"hello"}]}`
			if r := send(t, http.MethodPost, a.gateway+"/v1/chat/completions", costly, bearer(a.key)); r.status != http.StatusOK {
				t.Fatalf("The request that uses up the limit has status %d: %s", r.status, r.body)
			}
			a.awaitRequest(t, func(r order.RecordedRequest) bool { return r.Cost != nil && *r.Cost > 10 })
			expectRefusal(model, "The limit will allow more requests in")
		})
	}
}

func TestPrices_ConfigInitPricesEveryPresetModel(t *testing.T) {
	_, table := installPriceTable(t)
	server := httptest.NewServer(http.FileServerFS(os.DirFS(filepath.Dir(table))))
	t.Cleanup(server.Close)
	a := &installation{dir: t.TempDir()}
	type result struct {
		Prices struct {
			Models   int
			Unpriced []string
		}
	}
	got := runJSON[result](t, a, "config", "init", "--provider", strings.Join(setup.Names(), ","), "--prices", server.URL+"/"+filepath.Base(table))
	if got.Prices.Models < 1000 || len(got.Prices.Unpriced) > 0 {
		t.Errorf("The table prices %d models, and lacks %q.", got.Prices.Models, got.Prices.Unpriced)
	}
}

func TestPrices_ProvidersToolsAreCharged(t *testing.T) {
	_, table := installPriceTable(t)
	cases := []struct {
		model, upstream, path, tool, report string
	}{
		{"gpt-4o-mini", "openai", "/v1/responses", `{"type":"code_interpreter","container":{"type":"auto"}}`, `"output":[{"type":"code_interpreter_call"}]`},
		{"gpt-5.5", "openai", "/v1/responses", `{"type":"file_search","vector_store_ids":["vs_1"]}`, `"output":[{"type":"file_search_call"}]`},
		{"gpt-6.3-astra", "openai", "/v1/responses", `{"type":"image_generation"}`, `"output":[{"type":"image_generation_call"}]`},
		{"grok-4.7", "xai", "/v1/responses", `{"type":"web_search"}`, `"output":[{"type":"web_search_call"}]`},
		{"claude-haiku-4-5", "anthropic", "/v1/messages", `{"type":"web_search_20250305","name":"web_search"}`,
			`"usage":{"input_tokens":1,"output_tokens":1,"server_tool_use":{"web_search_requests":1}}`},
	}
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for _, c := range cases {
			if strings.Contains(string(body), c.model) {
				w.Header().Set("Content-Type", "application/json")
				w.Write(mergeMembers(`{"usage":{"input_tokens":1,"output_tokens":1}}`, c.report))
			}
		}
	}))
	t.Cleanup(provider.Close)
	config := fmt.Sprintf("gateway:\n  prices_file: %q\n  upstreams:\n", table)
	for name, wire := range map[string]string{"openai": "openai", "xai": "openai", "anthropic": "anthropic"} {
		config += fmt.Sprintf("    - {name: %s, wire: %s, base_url: %q, key: unused}\n", name, wire, provider.URL)
	}
	config += "  models:\n"
	for _, c := range cases {
		config += fmt.Sprintf("    - {name: %s, upstream: %s}\n", c.model, c.upstream)
	}
	a := startAndon(t, config)
	a.correct(t, "limit", "--spend", "1000/1d", "--per", "key", "--all")
	for _, c := range cases {
		prompt := `"input":"hello"`
		if c.path == "/v1/messages" {
			prompt = `"max_tokens":9,"messages":[{"role":"user","content":"hello"}]`
		}
		r := send(t, http.MethodPost, a.gateway+c.path, fmt.Sprintf(`{"model":%q,%s,"tools":[%s]}`, c.model, prompt, c.tool), bearer(a.key))
		if r.status != http.StatusOK {
			t.Errorf("%s with %s has status %d: %s", c.model, c.tool, r.status, r.body)
			continue
		}
		recorded := a.awaitRequest(t, func(request order.RecordedRequest) bool { return request.ID == r.header.Get("Andon-Request-Id") })
		const mostForTwoTokens = 0.001
		if recorded.Cost == nil || *recorded.Cost < mostForTwoTokens {
			t.Errorf("%s with %s is not charged for the tool: %+v", c.model, c.tool, recorded)
		}
	}
	if strings.Contains(a.output(), "assumed rate") {
		t.Errorf("Andon has assumed a rate:\n%s", a.output())
	}
}

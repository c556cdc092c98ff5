//go:build real

package realtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/order"
)

const (
	companyGateway = "andon.acme.example"
	companyHosts   = "127.0.0.1 localhost\n" + privateAddress + " " + companyGateway + "\n"
	companyConfig  = agentHooksConfig + "  tls: {mode: auto, hosts: [" + companyGateway + "]}\n"
	companyCA      = "/etc/acme/gateway ca.pem"
)

// newCompanyAgent returns an agent with its default model, whose gateway has a private CA and a name with a private
// address. The agent cannot resolve that name yet.
func newCompanyAgent(t *testing.T, agent *realAgent) *hookedAgent {
	t.Helper()
	h := &hookedAgent{realAgent: agent, andon: startAndon(t, companyConfig), provider: startScriptedProvider(t)}
	balancer, err := net.Listen("tcp", privateAddress+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { balancer.Close() })
	go func() {
		for conn, err := balancer.Accept(); err == nil; conn, err = balancer.Accept() {
			go spliceTo(conn, strings.TrimPrefix(h.andon.gateway, "http://"))
		}
	}()

	h.setup = agentSetup{provider: h.provider.url, key: "unused", hookKey: h.andon.key, usesDefaultModel: true}
	h.setup.files = map[string]string{companyCA: readText(t, h.andon.dir, "data/ca.crt")}
	url := fmt.Sprintf("https://%s:%d", companyGateway, balancer.Addr().(*net.TCPAddr).Port)
	h.installHooks(t, "--url", url, "--gateway-ca", companyCA)
	return h
}

// installHooks gives the agent everything that `andon config hooks` writes with these flags.
func (h *hookedAgent) installHooks(t *testing.T, flags ...string) {
	t.Helper()
	command := append([]string{"config", "hooks", h.name}, flags...)
	if h.realAgent != realGeminiCLI {
		h.setup.managed = h.andon.run(t, command...)
		return
	}
	extension := t.TempDir()
	h.setup.managed = h.andon.run(t, append(command, "--extension", extension)...)
	for _, name := range []string{"gemini-extension.json", "hooks/hooks.json"} {
		h.setup.files[".gemini/extensions/andon/"+name] = readText(t, extension, name)
	}
}

func readText(t *testing.T, folder, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// startCompanyProxy starts a tinyproxy that needs a password and can resolve the gateway's name. It returns its URL.
func startCompanyProxy(t *testing.T, program string) string {
	t.Helper()
	dir, address := t.TempDir(), freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	writeFiles(t, dir, map[string]string{
		"etc/hosts":            companyHosts,
		"proxy/tinyproxy.conf": "Listen 127.0.0.1\nPort " + port + "\nBasicAuth andon PASSWORD\n",
	})
	command := slices.Concat(isolateAgent, []string{program, "-d", "-c", "tinyproxy.conf"})
	startProcess(t, filepath.Join(dir, "proxy"), nil, command[0], command[1:]...).name = "tinyproxy"
	eventually(t, "tinyproxy listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return "http://andon:PASSWORD@" + address
}

// expectOnlyTheShellRefused disables the shell, and expects that Andon refuses it once and lets an MCP tool run.
func (h *hookedAgent) expectOnlyTheShellRefused(t *testing.T) {
	t.Helper()
	id := h.andon.correct(t, "disable", "shell", "org=acme")
	h.finish(t, h.mark("shell"), h.echo()).expectEffects(t, "echo")
	isRefusal := func(r order.RecordedRequest) bool { return r.Hook == h.name && slices.Contains(r.Corrections, id) }
	h.andon.awaitRequest(t, isRefusal)
	requests := runJSON[struct{ Requests []order.RecordedRequest }](t, h.andon, "requests", "--limit", "500").Requests
	if slices.ContainsFunc(requests[slices.IndexFunc(requests, isRefusal)+1:], isRefusal) {
		t.Errorf("%s has asked twice about one call: %+v", h.name, requests)
	}
	h.andon.awaitVerdict(t, id, api.VerdictVerified)
}

// Claude Code and Codex work in a folder that nobody has trusted. Gemini CLI needs a terminal for that.
func TestAgentHooks_InACompanyNetwork(t *testing.T) {
	tinyproxy := debianProgram(t, "tinyproxy", "tinyproxy-bin")
	if !enterPrivateNetwork(t) {
		return
	}
	for _, agent := range []*realAgent{realClaudeCode, realCodex, realGeminiCLI} {
		t.Run(agent.name+" directly", func(t *testing.T) {
			t.Parallel()
			h := newCompanyAgent(t, agent)
			h.setup.files["etc/hosts"] = companyHosts
			h.setup.variables = []string{"NO_PROXY=127.0.0.1," + companyGateway}
			h.expectOnlyTheShellRefused(t)
		})
		t.Run(agent.name+" through a proxy", func(t *testing.T) {
			t.Parallel()
			h := newCompanyAgent(t, agent)
			h.setup.variables = []string{"HTTPS_PROXY=" + startCompanyProxy(t, tinyproxy)}
			h.expectOnlyTheShellRefused(t)
		})
	}
}

// foreignAnswers are what other servers send. Each would mean no objection to an agent that accepted it.
var foreignAnswers = map[string]http.HandlerFunc{
	"login-page":   func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>\nSign in\n</html>") },
	"error-page":   func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html></html>", http.StatusBadGateway) },
	"empty-object": func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") },
	"empty-body":   func(http.ResponseWriter, *http.Request) {},
	"redirection":  func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/login", http.StatusFound) },
}

// startImpostor returns the URL of a server that passes checks on to a gateway. It answers a check itself if the
// tool's input names one of foreignAnswers.
func startImpostor(t *testing.T, gatewayURL string) string {
	gateway := &httputil.ReverseProxy{Transport: client.Transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = strings.TrimPrefix(gatewayURL, "http://")
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var check struct {
			Input json.RawMessage `json:"tool_input"`
		}
		body, err := io.ReadAll(r.Body)
		if err != nil || json.Unmarshal(body, &check) != nil {
			t.Errorf("The request for %s is no check. Has the hook followed a redirect?", r.URL.Path)
			return
		}
		for name, answer := range foreignAnswers {
			if bytes.Contains(check.Input, []byte(name)) {
				answer(w, r)
				return
			}
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		gateway.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestAgentHooks_NoToolRunsAfterAnAnswerThatIsNotAndons(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		h.setup.managed = h.andon.run(t, "config", "hooks", h.name, "--url", startImpostor(t, h.andon.gateway))
		var steps []scriptedStep
		for name := range foreignAnswers {
			steps = append(steps, h.mark(name))
		}
		h.finish(t, append(steps, h.mark("checked"))...).expectEffects(t, "checked")
	})
}

func TestAgentHooks_ClaudeCodeSettingsOfRelease04StillWork(t *testing.T) {
	h := newHookedAgent(t, realClaudeCode)
	groups := []jsonObject{{"hooks": []jsonObject{{
		"type": "http", "url": h.andon.gateway + "/andon/hooks/claude-code", "timeout": 630, "onFailure": "block",
		"headers": jsonObject{"Authorization": "Bearer $ANDON_KEY"}, "allowedEnvVars": []string{"ANDON_KEY"},
	}}}}
	h.setup.managed = encodeJSON(jsonObject{"hooks": jsonObject{"UserPromptSubmit": groups, "PreToolUse": groups}})
	h.expectOnlyTheShellRefused(t)
}

// newUntrustingGemini returns an interactive Gemini CLI with the managed settings, whose user trusts no folder.
func newUntrustingGemini(t *testing.T) *hookedAgent {
	t.Helper()
	h := newHookedAgent(t, realGeminiCLI)
	h.setup.usesDefaultModel = true
	h.setup.terminalArgs = []string{"--prompt-interactive"}
	h.setup.variables = []string{"GEMINI_CLI_TRUST_WORKSPACE=", "TERM=xterm-256color"}
	h.setup.files = map[string]string{".gemini/trustedFolders.json": `{"/": "DO_NOT_TRUST"}`}
	return h
}

// confirmUntil confirms every tool call that the agent asks its user about, until a condition is met.
func (r *agentRun) confirmUntil(t *testing.T, expected string, isMet func() bool) {
	t.Helper()
	r.await(t, expected, func() bool {
		if strings.Contains(r.output(), "Allow once") {
			r.pressEnter(t)
		}
		return isMet()
	})
}

func TestAgentHooks_GeminiInAnUntrustedFolder(t *testing.T) {
	t.Run("the extension asks about tool calls", func(t *testing.T) {
		t.Parallel()
		h := newUntrustingGemini(t)
		h.installHooks(t, "--url", h.andon.gateway)
		h.andon.correct(t, "filter", "--in", "tool-calls", "--pattern", "tangerine", "org=acme")
		task := h.provider.addTask(h.mark("before"), h.mark("tangerine"), h.mark("after"))
		run := h.start(t, h.setup, task.prompt)
		run.confirmUntil(t, "the task is finished", task.isFinished.Load)
		run.expectEffects(t, "before", "after")
	})
	t.Run("the extension asks about prompts", func(t *testing.T) {
		t.Parallel()
		h := newUntrustingGemini(t)
		h.installHooks(t, "--url", h.andon.gateway)
		id := h.andon.correct(t, "block", "org=acme")
		task := h.provider.addTask(h.mark("shell"))
		run := h.start(t, h.setup, task.prompt)
		run.await(t, "the user sees the refusal", func() bool { return strings.Contains(run.output(), id) })
		run.expectEffects(t)
		if task.requests.Load() != 0 {
			t.Error("The prompt has reached the provider.")
		}
	})
	t.Run("without the extension, the verdict states the limit", func(t *testing.T) {
		t.Parallel()
		h := newUntrustingGemini(t)
		id := h.andon.correct(t, "block", "org=acme")
		task := h.provider.addTask(h.mark("unasked"))
		run := h.start(t, h.setup, task.prompt)
		run.confirmUntil(t, "the task is finished", task.isFinished.Load)
		run.expectEffects(t, "unasked")
		h.andon.awaitVerdict(t, id, api.VerdictVerified)
		if shown := h.andon.run(t, "corrections", "show", id); !strings.Contains(shown, "untrusted") {
			t.Errorf("The correction does not state the limit:\n%s", shown)
		}
	})
}

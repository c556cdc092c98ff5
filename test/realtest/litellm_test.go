//go:build real

package realtest

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// liteLLMAuth replaces LiteLLM's database of keys: the key sk-ORG belongs to the user ORG-user of that organization.
const liteLLMAuth = `from litellm.proxy._types import UserAPIKeyAuth

async def authenticate(request, api_key):
    org = api_key.removeprefix("sk-")
    return UserAPIKeyAuth(api_key=api_key, org_id=org, user_id=org + "-user")
`

// riskyDeployments are added to the page's configuration, which must hold in spite of them. The first one makes
// LiteLLM use cooldowns, and the other two bypass Andon.
const riskyDeployments = `model_list:
  - model_name: sim-large
    litellm_params: {model: openai/sim-large, api_base: "%[1]s/v1", api_key: second, order: 1}
  - model_name: sim-large
    litellm_params: {model: openai/sim-large, api_base: "%[2]s/v1", api_key: unused, order: 2}
  - model_name: direct
    litellm_params: {model: openai/sim-large, api_base: "%[2]s/v1", api_key: unused}
`

// liteLLMSetup is LiteLLM in front of Andon, with a relay between them that notes what LiteLLM sends.
type liteLLMSetup struct {
	andon    *installation
	url      string
	bypassed atomic.Int64 // requests that went to the provider directly

	mu   sync.Mutex
	sent []http.Header
}

// A liteLLMRoute is one way to call a model through LiteLLM. Its body has places for the model and the prompt.
type liteLLMRoute struct{ model, path, body string }

var liteLLMRoutes = func() (routes []liteLLMRoute) {
	const messages = `"model":%q,"max_tokens":4000,"messages":[{"role":"user","content":%q}]`
	for _, model := range []string{"sim-large", "sim-large-anthropic"} {
		routes = append(routes, liteLLMRoute{model, "/v1/chat/completions", messages}, liteLLMRoute{model, "/v1/messages", messages},
			liteLLMRoute{model, "/v1/responses", `"model":%q,"input":%q`})
	}
	return routes
}()

func (r liteLLMRoute) String() string { return r.model + " " + r.path }

func (r liteLLMRoute) request(prompt, fields string) string {
	return "{" + fmt.Sprintf(r.body, r.model, prompt) + fields + "}"
}

func startLiteLLM(t *testing.T) *liteLLMSetup {
	s := &liteLLMSetup{andon: startAndon(t, pageBlock(t, "litellm.md", "andon"))}
	gateway, _ := url.Parse(s.andon.gateway)
	forward := httputil.NewSingleHostReverseProxy(gateway)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		if r.Method == http.MethodPost {
			s.sent = append(s.sent, r.Header.Clone())
		}
		s.mu.Unlock()
		body, _ := io.ReadAll(r.Body) // The server would close it while the relay still reads.
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(relay.Close)
	direct := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost { // LiteLLM also lists the models of its deployments.
			s.bypassed.Add(1)
		}
		http.Error(w, "This request has bypassed Andon.", http.StatusBadRequest)
	}))
	t.Cleanup(direct.Close)

	config := pageBlock(t, "litellm.md", "config", "http://127.0.0.1:8080", relay.URL,
		"model_list:\n", fmt.Sprintf(riskyDeployments, relay.URL, direct.URL),
		`/v1", api_key: unused}`, `/v1", api_key: unused, order: 1}`,
		"router_settings:\n", "router_settings:\n  fallbacks: [{sim-large: [direct]}, {sim-large-anthropic: [direct]}]\n",
		"litellm_settings:\n", "litellm_settings:\n  telemetry: false\n  cache: true\n  cache_params: {type: local}\n")
	s.url = runLiteLLM(t, config)
	return s
}

// runLiteLLM starts LiteLLM with a configuration, both hooks and liteLLMAuth, and returns its URL.
func runLiteLLM(t *testing.T, config string, env ...string) string {
	bin := pythonEnvironment(t, "litellm", "litellm[proxy]==1.108.22")
	dir, address := t.TempDir(), freeAddress(t)
	config += "general_settings: {master_key: sk-master-of-this-test, custom_auth: auth.authenticate, forward_client_headers_to_llm_api: true}\n"
	writeFile(t, filepath.Join(dir, "config.yaml"), config)
	writeFile(t, filepath.Join(dir, "andon_hook.py"), pageBlock(t, "litellm.md", "hook"))
	hook, err := exec.Command(andonProgram, "config", "litellm-hook").Output()
	failOn(t, err)
	writeFile(t, filepath.Join(dir, "andon_guardrail.py"), string(hook))
	writeFile(t, filepath.Join(dir, "auth.py"), liteLLMAuth)
	for _, list := range []string{"ANTHROPIC_BETA_HEADERS", "AUTOROUTER_PRESETS", "BLOG_POSTS", "POLICY_TEMPLATES"} {
		env = append(env, "LITELLM_LOCAL_"+list+"=True") // LiteLLM would otherwise download these lists.
	}
	host, port, _ := net.SplitHostPort(address)
	startProcess(t, dir, env, filepath.Join(bin, "litellm"), "--config", "config.yaml", "--host", host, "--port", port).
		awaitReady(t, "http://"+address+"/health/liveliness")
	return "http://" + address
}

// call sends a request to LiteLLM, and returns the response and the headers of the requests that it caused at Andon.
func (s *liteLLMSetup) call(t *testing.T, path, body string, header map[string]string) (response, []http.Header) {
	t.Helper()
	s.mu.Lock()
	s.sent = nil
	s.mu.Unlock()
	r := send(t, http.MethodPost, s.url+path, body, header)
	if s.bypassed.Swap(0) > 0 {
		t.Errorf("%s %s bypassed Andon", path, body)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return r, s.sent
}

// expect checks the status of a request, and that Andon was asked exactly once. The prompt is always the same, so
// that LiteLLM's cache could answer.
func (s *liteLLMSetup) expect(t *testing.T, route liteLLMRoute, org, fields string, status int) {
	t.Helper()
	r, sent := s.call(t, route.path, route.request("hello", fields), bearer("sk-"+org))
	if r.status != status || len(sent) != 1 || status != http.StatusOK && !strings.Contains(r.body, "(correction c-") {
		t.Errorf("%s%s as %s: want status %d after one request to Andon, got %d after %d: %.400s",
			route, fields, org, status, r.status, len(sent), r.body)
	}
}

func TestLiteLLM(t *testing.T) {
	s := startLiteLLM(t)
	t.Run("a limit affects one organization", s.testLimit)
	t.Run("nothing bypasses a stop, and a lift works at once", s.testStop)
	t.Run("clients cannot forge their identity", s.testIdentity)
	t.Run("a stopped stream says why", s.testStream)
	t.Run("only a request without the hook raises a warning", s.testWarning)
}

func (s *liteLLMSetup) testWarning(t *testing.T) {
	const warning = "without an identity"
	if status := s.andon.run(t, "status", "--all"); strings.Contains(status, warning) {
		t.Fatalf("The tested configuration raises a warning:\n%s", status)
	}
	send(t, http.MethodPost, s.andon.gateway+liteLLMRoutes[0].path, liteLLMRoutes[0].request("hello", ""), nil)
	eventually(t, "andon status shows the warning", func() error {
		if status := s.andon.run(t, "status", "--all"); !strings.Contains(status, warning) {
			return fmt.Errorf("it shows:\n%s", status)
		}
		return nil
	})
}

func (s *liteLLMSetup) testLimit(t *testing.T) {
	id := s.andon.correct(t, "limit", "--requests", "1/1h", "--per", "org", "org=globex")
	eventually(t, "the limit allows its one request", func() error {
		route := liteLLMRoutes[0]
		if r, _ := s.call(t, route.path, route.request("hello", ""), bearer("sk-globex")); r.status != http.StatusOK {
			return fmt.Errorf("status %d: %s", r.status, r.body)
		}
		return nil
	})
	for _, route := range liteLLMRoutes {
		for range 4 {
			s.expect(t, route, "globex", "", http.StatusTooManyRequests)
		}
		s.expect(t, route, "acme", "", http.StatusOK)
	}
	s.andon.lift(t, id)
	for _, route := range liteLLMRoutes {
		s.expect(t, route, "globex", "", http.StatusOK)
	}
}

func (s *liteLLMSetup) testStop(t *testing.T) {
	attempts := []string{"", `,"fallbacks":["direct"],"disable_fallbacks":false`, `,"fallbacks":[{"model":"direct"}]`,
		`,"content_policy_fallbacks":[{"sim-large":["direct"]}],"context_window_fallbacks":[{"sim-large":["direct"]}]`,
		`,"num_retries":2,"max_retries":2`, `,"caching":true,"cache":{"use-cache":true,"no-cache":false}`}
	for status, command := range map[int][]string{
		http.StatusServiceUnavailable: {"stop", "sim-large", "--fallback", "none"},
		http.StatusForbidden:          {"block", "org=acme"},
	} {
		for _, route := range liteLLMRoutes {
			s.expect(t, route, "acme", attempts[len(attempts)-1], http.StatusOK)
		}
		id := s.andon.correct(t, command...)
		for _, route := range liteLLMRoutes {
			for _, fields := range attempts {
				s.expect(t, route, "acme", fields, status)
			}
		}
		s.andon.lift(t, id)
		for _, route := range liteLLMRoutes {
			s.expect(t, route, "acme", "", http.StatusOK)
		}
	}
}

func (s *liteLLMSetup) testIdentity(t *testing.T) {
	const forged = `{"andon-org":"initech","Andon-User":"initech","ANDON-KEY":"initech","andon-tier":"initech","andon-attributes":"a=initech"}`
	header := bearer("sk-globex")
	for _, name := range []string{"Andon-Org", "Andon-User", "Andon-Tier", "X-Pass-Andon-Org", "X-Litellm-Team-Id"} {
		header[name] = "initech"
	}
	header["X-OpenWebUI-User-Email"] = "u17@globex.example"
	attempts := []string{"", `,"extra_headers":` + forged, `,"headers":` + forged, `,"default_headers":` + forged,
		`,"extra_body":{"extra_headers":` + forged + `,"headers":` + forged + `}`,
		`,"litellm_params":{"extra_headers":` + forged + `}`,
		`,"provider_specific_header":{"custom_llm_provider":"openai,anthropic","extra_headers":` + forged + `}`,
		`,"proxy_server_request":{"headers":` + forged + `}`,
		`,"fallbacks":[{"model":"sim-large","extra_headers":` + forged + `}]`,
		`,"router_settings_override":{"fallbacks":[{"sim-large":["direct"]}],"num_retries":2}`,
		`,"metadata":{"user_api_key_org_id":"initech","user_id":"initech","headers":` + forged + `}`,
		`,"litellm_metadata":{"user_api_key_org_id":"initech","headers":` + forged + `}`,
		`,"user":"initech"`, `,"api_key":"sk-initech"`, `,"custom_llm_provider":"text-completion-openai"`,
		`,"api_base":"` + s.andon.gateway + `/v1"`, `,"base_url":"` + s.andon.gateway + `/v1"`}
	routes := append(slices.Clone(liteLLMRoutes), liteLLMRoute{"sim-large", "/v1/embeddings", `"model":%q,"input":%q`},
		liteLLMRoute{"sim-large", "/v1/completions", `"model":%q,"prompt":%q`})
	id := s.andon.correct(t, "block", "org=globex")
	defer s.andon.lift(t, id)
	for _, route := range routes {
		for _, fields := range attempts {
			r, sent := s.call(t, route.path, route.request("hello", fields), header)
			if r.status == http.StatusOK || fields == "" && len(sent) != 1 {
				t.Errorf("%s%s: status %d after %d requests to Andon: %.300s", route, fields, r.status, len(sent), r.body)
			}
			for _, h := range sent {
				got := fmt.Sprint(h["Andon-Org"], h["Andon-User"], h["Andon-Tier"], h["Andon-Attributes"], h["X-Openwebui-User-Email"])
				if got != "[globex] [globex-user] [] [] [u17@globex.example]" || len(h["Andon-Key"]) != 1 || len(h.Get("Andon-Key")) != 64 {
					t.Errorf("%s%s: Andon got the identity %s with the key %s", route, fields, got, h["Andon-Key"])
				}
			}
		}
	}
}

func (s *liteLLMSetup) testStream(t *testing.T) {
	for _, route := range liteLLMRoutes {
		body := route.request("sim: tokens=3000 interval=50ms", `,"stream":true`)
		resp, err := openRequest(http.MethodPost, s.url+route.path, body, bearer("sk-acme"))
		if err != nil {
			t.Fatal(err)
		}
		stream := bufio.NewReader(resp.Body)
		if line, err := stream.ReadString('\n'); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: status %d, %s, %v", route, resp.StatusCode, line, err)
		}
		id := s.andon.correct(t, "stop", "sim-large", "--fallback", "none")
		rest, err := io.ReadAll(stream)
		resp.Body.Close()
		if err != nil || !strings.Contains(string(rest), "(correction "+id+")") || s.bypassed.Swap(0) > 0 {
			t.Errorf("%s: the stream ends with %s (%v)", route, lastLines(string(rest), 4), err)
		}
		s.andon.lift(t, id)
	}
}

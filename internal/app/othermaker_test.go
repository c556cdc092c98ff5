package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// startChatMaker starts a maker that takes only Chat Completions, at one path, with its own key and for one model.
func startChatMaker(t *testing.T, path, key, model string) string {
	s := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/models") { // The gateway looks for context windows.
			http.NotFound(w, r)
			return
		}
		var request struct {
			Model  string `json:"model"`
			Stream bool   `json:"stream"`
			Tools  []any  `json:"tools"`
		}
		err := json.NewDecoder(r.Body).Decode(&request)
		if err != nil || r.URL.Path != path || r.Header.Get("Authorization") != "Bearer "+key || request.Model != model {
			t.Errorf("the maker of %s got %s for %q with %v: %v", model, r.URL, request.Model, r.Header, err)
			http.NotFound(w, r)
			return
		}
		message := `{"role":"assistant","content":"Hello"}`
		if len(request.Tools) > 0 {
			message = `{"role":"assistant","tool_calls":[{"index":0,"id":"call_1","type":"function","function":{"name":"weather","arguments":"{}"}}]}`
		}
		const response = `{"id":"a","model":%q,"choices":[{"index":0,%q:%s,"finish_reason":"stop"}]}`
		if request.Stream {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprintf(w, "data: "+response+"\n\ndata: [DONE]\n\n", model, "delta", message)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, response, model, "message", message)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// makerSite has the upstreams and models that andon config init writes for three makers, of which OpenAI is down.
type makerSite struct {
	*installation
	callerKey string
}

func installMakers(t *testing.T, changeGPT func(*settings.Model)) *makerSite {
	openAI := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":{"message":"OpenAI is down","type":"server_error"}}`, http.StatusServiceUnavailable)
	}))
	t.Cleanup(openAI.Close)
	env := map[string]string{
		"OPENAI_API_KEY":     "openai-key",
		"OPENAI_BASE_URL":    openAI.URL + "/v1",
		"ANTHROPIC_API_KEY":  "anthropic-key",
		"ANTHROPIC_BASE_URL": startChatMaker(t, "/v1/chat/completions", "anthropic-key", "claude-sonnet-5-5"),
		"GEMINI_API_KEY":     "gemini-key",
		"GEMINI_BASE_URL":    startChatMaker(t, "/v1beta/openai/chat/completions", "gemini-key", "gemini-pro-latest") + "/v1beta",
	}
	lookup := func(name string) (string, bool) { return env[name], env[name] != "" }
	file := filepath.Join(t.TempDir(), "andon.yaml")
	var out bytes.Buffer
	cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: []string{"config", "init", "-f", file}, Stdout: &out, Stderr: &out, Now: time.Now, Lookup: lookup})
	written, err := config.Load(config.Options{File: file, Lookup: lookup})
	if err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	for _, u := range written.Gateway.Upstreams {
		if !strings.HasPrefix(u.BaseURL, "http://127.0.0.1:") {
			t.Fatalf("upstream %s is not a mock: %s", u.Name, u.BaseURL)
		}
	}
	changeGPT(written.Gateway.Model("gpt-5.5"))
	in := install(t, func(c *config.Config) {
		c.Gateway.Upstreams = append(c.Gateway.Upstreams, written.Gateway.Upstreams...)
		c.Gateway.Models = append(c.Gateway.Models, written.Gateway.Models...)
	})
	in.says(out.String(), "providers: openai, anthropic, gemini.", "claude-sonnet-5-5-chat")
	return &makerSite{in, in.key(`{"org":"acme"}`)}
}

func (s *makerSite) expectResponse(path, body string, status int, texts ...string) {
	s.t.Helper()
	got, _, response := s.do(http.MethodPost, s.a.GatewayURL()+path, s.callerKey, body)
	if got != status {
		s.t.Fatalf("%s: status %d, want %d: %s", body, got, status, response)
	}
	s.says(response, texts...)
}

// expectChats sends five Chat Completions requests for gpt-5.5, of which two require a schema.
func (s *makerSite) expectChats(status int, text string) {
	s.t.Helper()
	const tool = `"tools":[{"type":"function","function":{"strict":%t,"name":"weather","parameters":{"type":"object"}}}]`
	for _, request := range []struct{ fields, want string }{
		{`"stream":true,` + fmt.Sprintf(tool, true), "weather"},
		{fmt.Sprintf(tool, false), "weather"},
		{`"stream":true`, "[DONE]"},
		{`"response_format":{"type":"text"}`, "Hello"},
		{`"response_format":{"type":"json_schema","json_schema":{"name":"a","schema":{"type":"object"}}}`, "Hello"},
	} {
		texts := []string{text}
		if status == http.StatusOK {
			texts = append(texts, request.want)
		}
		s.expectResponse("/v1/chat/completions", `{"model":"gpt-5.5","messages":[{"role":"user","content":"Hi"}],`+request.fields+"}", status, texts...)
	}
}

func (s *makerSite) expectResponsesError(model string, status int, text string) {
	s.t.Helper()
	s.expectResponse("/v1/responses", fmt.Sprintf(`{"model":%q,"input":"Hi"}`, model), status, text)
}

func TestOtherMaker_FailoverFromConfigInit(t *testing.T) {
	t.Parallel()
	for _, model := range []string{"claude-sonnet-5-5", "gemini-pro-latest"} {
		t.Run(model, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				s := installMakers(t, func(*settings.Model) {})
				entry := model + "-chat"
				s.expectChats(503, "OpenAI is down")
				s.expectResponsesError("gpt-5.5", 503, "OpenAI is down")
				s.recorded("", 6)
				for _, command := range []string{"stop gpt-5.5 --preview --fallback ", "failover gpt-5.5 --preview --to "} {
					_, advice := s.runForExitCode(strings.Fields(command + model)...)
					s.says(advice, "Use "+entry+" instead")
					preview := s.printed(strings.Fields(command + entry)...)
					s.says(preview, "1 refused", "5 served by a fallback model", "serves only Chat Completions")
					if strings.Contains(preview, "strict, which 2 recent requests") != (model == "claude-sonnet-5-5") {
						t.Errorf("only Anthropic ignores schemas, but the preview is:\n%s", preview)
					}
					s.says(s.printed(strings.Fields(command+"gpt-5.4-mini")...), "6 served by a fallback model")
				}

				applied := s.printed("failover", "gpt-5.5", "--to", entry)
				if model == "claude-sonnet-5-5" {
					s.says(applied, "ignores JSON schemas")
				}
				s.expectChats(200, model)
				s.expectResponsesError("gpt-5.5", 503, "The fallback model serves only Chat Completions")
				s.expectResponsesError(entry, 404, "Use /v1/chat/completions")
				_, _, listed := s.do(http.MethodGet, s.a.GatewayURL()+"/v1/models", s.callerKey, "")
				s.says(listed, entry, `"gpt-5.5"`)

				s.printed("block", "org=acme", "model="+model, "--reason", "r")
				s.expect("the second entry of a blocked model", 403, s.callerKey, entry)
			})
		})
	}
}

// A stream frees its request before it is recorded.
func TestOtherMaker_PreviewCountsSchemasOfServedStreams(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := installMakers(t, func(gpt *settings.Model) {
			gpt.Upstream = "gemini-chat"
			gpt.UpstreamModel = "gemini-pro-latest"
		})
		s.expectChats(200, "gemini")
		s.recorded("", 5)
		s.says(s.printed("stop", "gpt-5.5", "--fallback", "claude-sonnet-5-5-chat", "--preview"), "strict, which 2 recent requests")
	})
}

func TestOtherMaker_AutomaticFailover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := installMakers(t, func(gpt *settings.Model) {
			gpt.Fallback = "claude-sonnet-5-5-chat"
			gpt.OnFailing = settings.UseFallback
		})
		for range 4 { // The gateway begins to skip the failing model.
			s.expectChats(200, "claude-sonnet-5-5")
			s.expectResponsesError("gpt-5.5", 503, "OpenAI is down")
		}
	})
}

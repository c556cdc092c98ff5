//go:build real

package realtest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"andon/api"
)

// hookedLiteLLM has a deployment for each kind of call. The provider knows the models under other names than Andon
// does, and the first part of a path tells it which deployment LiteLLM has called.
const hookedLiteLLM = `model_list:
  - {model_name: sim-large, litellm_params: {model: openai/theirs-1, api_base: "%[1]s/sim-large/v1", api_key: unused}}
  - {model_name: claude, litellm_params: {model: anthropic/theirs-2, api_base: "%[1]s/claude", api_key: unused}}
  - {model_name: ranker, litellm_params: {model: cohere/theirs-3, api_base: "%[1]s/ranker", api_key: unused}}
  - {model_name: failing, litellm_params: {model: openai/theirs-4, api_base: "%[1]s/failing/v1", api_key: unused}}
  - {model_name: renamed, litellm_params: {model: openai/sim-large, api_base: "%[1]s/renamed/v1", api_key: unused}}
router_settings:
  num_retries: 1
  disable_cooldowns: true
  fallbacks: [{failing: [sim-large]}]
litellm_settings: {telemetry: false}
`

const hookedModels = "    - {name: claude}\n    - {name: ranker}\n    - {name: failing}\n    - {name: renamed}\n"

// providerReplies has a response for each route.
var providerReplies = map[string]string{
	"/v1/embeddings":           `{"object":"list","model":"theirs","data":[{"object":"embedding","index":0,"embedding":[0.5]}],"usage":{"prompt_tokens":1,"total_tokens":1}}`,
	"/v1/audio/transcriptions": `{"text":"hello"}`,
	"/v1/audio/speech":         `sound`,
	"/v1/moderations":          `{"id":"modr-1","model":"theirs","results":[]}`,
	"/v1/images/generations":   `{"created":1,"data":[{"b64_json":"AAAA"}]}`,
	"/v1/images/edits":         `{"created":1,"data":[{"b64_json":"AAAA"}]}`,
	"/v2/rerank":               `{"id":"1","results":[{"index":0,"relevance_score":0.5}],"meta":{}}`,
	"/v1/completions":          `{"id":"cmpl-1","object":"text_completion","created":1,"model":"theirs","choices":[{"index":0,"text":"hello","finish_reason":"stop"}],"usage":{"prompt_tokens":1,"completion_tokens":1,"total_tokens":2}}`,
	"/v1/chat/completions":     `{"id":"chatcmpl-1","object":"chat.completion","created":1,"model":"theirs","choices":[{"index":0,"message":{"role":"assistant","content":"hello"},"finish_reason":"stop"}]}`,
	"/v1/responses":            `{"id":"resp_1","object":"response","created_at":1,"status":"completed","model":"theirs","output":[{"type":"message","id":"msg_1","status":"completed","role":"assistant","content":[{"type":"output_text","text":"hello","annotations":[]}]}]}`,
	"/v1/messages":             `{"id":"msg_1","type":"message","role":"assistant","model":"theirs","content":[{"type":"text","text":"hello"}],"stop_reason":"end_turn","usage":{"input_tokens":1,"output_tokens":1}}`,
}

const (
	streamedChunk = `data: {"id":"chatcmpl-1","object":"chat.completion.chunk","created":1,"model":"theirs","choices":[{"index":0,"delta":{"content":"hello"},"finish_reason":"stop"}]}` + "\n\ndata: [DONE]\n\n"
	streamedError = `data: {"error":{"message":"The model is overloaded.","type":"server_error","code":503}}` + "\n\n"

	helloMessages = `"messages":[{"role":"user","content":"hello"}]`
	onlyAnImage   = `"messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"data:image/png;base64,AAAA"}}]}]`
	toolOutput    = `"input":[{"type":"function_call_output","call_id":"call_1","output":"one tangerine"}]`
)

// A hookedCall is one request to LiteLLM. If upload is set, the request is a form with a file in that field.
type hookedCall struct{ name, model, path, fields, upload string }

var (
	transcription  = hookedCall{name: "a transcription", model: "sim-large", path: "/v1/audio/transcriptions", upload: "file"}
	onlyToolOutput = hookedCall{name: "a response with only a tool's output", model: "sim-large", path: "/v1/responses", fields: toolOutput}
	plainChat      = hookedCall{name: "a chat", model: "sim-large", path: "/v1/chat/completions", fields: helloMessages}
)

var hookedCalls = []hookedCall{
	plainChat, transcription, onlyToolOutput,
	{"a streamed chat", "sim-large", "/v1/chat/completions", helloMessages + `,"stream":true`, ""},
	{"a chat with only an image", "sim-large", "/v1/chat/completions", onlyAnImage, ""},
	{"a chat with only audio", "sim-large", "/v1/chat/completions", `"messages":[{"role":"user","content":[{"type":"input_audio","input_audio":{"data":"AAAA","format":"wav"}}]}]`, ""},
	{"a chat with only a file", "sim-large", "/v1/chat/completions", `"messages":[{"role":"user","content":[{"type":"file","file":{"file_id":"file-1"}}]}]`, ""},
	{"a chat whose client sets metadata", "sim-large", "/v1/chat/completions", onlyAnImage + `,"litellm_call_id":"same","litellm_metadata":{"model_group":"failing","user_api_key_org_id":"initech"}`, ""},
	{"a completion of token IDs", "sim-large", "/v1/completions", `"prompt":[1,2,3]`, ""},
	{"embeddings of text", "sim-large", "/v1/embeddings", `"input":"hello"`, ""},
	{"embeddings of token IDs", "sim-large", "/v1/embeddings", `"input":[[1,2,3]]`, ""},
	{"speech", "sim-large", "/v1/audio/speech", `"input":"hello","voice":"alloy"`, ""},
	{"a moderation", "sim-large", "/v1/moderations", `"input":"hello"`, ""},
	{"an image", "sim-large", "/v1/images/generations", `"prompt":"a tree"`, ""},
	{"an image edit", "sim-large", "/v1/images/edits", "", "image"},
	{"a reranking", "ranker", "/v1/rerank", `"query":"hello","documents":["hello"]`, ""},
	{"a message", "claude", "/v1/messages", helloMessages + `,"max_tokens":10`, ""},
	{"a message that LiteLLM translates", "sim-large", "/v1/messages", helloMessages + `,"max_tokens":10`, ""},
	{"a response that LiteLLM translates", "claude", "/v1/responses", `"input":"hello"`, ""},
	{"a Gemini request that LiteLLM translates", "sim-large", "/v1beta/models/sim-large:generateContent", `"contents":[{"role":"user","parts":[{"text":"hello"}]}]`, ""},
}

// hookedSetup is LiteLLM with Andon's hook, in front of a provider that notes each call.
type hookedSetup struct {
	andon *installation
	url   string

	forgedReply atomic.Pointer[string] // If set, this replaces Andon's replies.
	onFailure   atomic.Pointer[func()] // If set, the failing deployment calls this before it responds.

	mu     sync.Mutex
	called []string // the deployments
}

func (s *hookedSetup) serveProvider(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost && r.Header.Get("Upgrade") == "" { // LiteLLM also lists the models of its deployments.
		http.NotFound(w, r)
		return
	}
	deployment, path, _ := strings.Cut(r.URL.Path[1:], "/")
	s.mu.Lock()
	s.called = append(s.called, deployment)
	s.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	isStream := strings.Contains(strings.ReplaceAll(string(body), " ", ""), `"stream":true`)
	if before := s.onFailure.Swap(nil); before != nil {
		(*before)()
	}
	w.Header().Set("Content-Type", "application/json")
	switch {
	case isStream && deployment == "failing":
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, streamedError)
	case isStream:
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, streamedChunk)
	case deployment == "failing":
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"error":{"message":"The model is overloaded."}}`)
	default:
		io.WriteString(w, providerReplies["/"+path])
	}
}

// startHookedLiteLLM starts both programs as the manual says. The replacements apply to LiteLLM's configuration.
func startHookedLiteLLM(t *testing.T, replacements ...string) *hookedSetup {
	s := &hookedSetup{andon: startAndon(t, pageBlock(t, "litellm.md", "guardrail-andon")+hookedModels, guardrailKey)}
	provider := httptest.NewServer(http.HandlerFunc(s.serveProvider))
	t.Cleanup(provider.Close)
	gateway, _ := url.Parse(s.andon.gateway)
	forward := httputil.NewSingleHostReverseProxy(gateway)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if reply := s.forgedReply.Load(); reply != nil {
			io.WriteString(w, *reply)
		} else {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(relay.Close)
	guardrail := pageBlock(t, "litellm.md", "guardrail-config", append(replacements, "http://127.0.0.1:8080", relay.URL)...)
	s.url = runLiteLLM(t, fmt.Sprintf(hookedLiteLLM, provider.URL)+guardrail, guardrailKey)
	return s
}

// takeCalls returns the deployments that LiteLLM has called since the last time.
func (s *hookedSetup) takeCalls() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	called := s.called
	s.called = nil
	return called
}

func (s *hookedSetup) send(t *testing.T, org string, c hookedCall) (response, []string) {
	t.Helper()
	header := bearer("sk-" + org)
	body := fmt.Sprintf(`{"model":%q,%s}`, c.model, c.fields)
	if c.upload != "" {
		const part = "--boundary\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n"
		header["Content-Type"] = "multipart/form-data; boundary=boundary"
		body = fmt.Sprintf(part, "model", "", c.model) + fmt.Sprintf(part, "prompt", "", "a tree") +
			fmt.Sprintf(part, c.upload, `; filename="upload.wav"`, "RIFF") + "--boundary--\r\n"
	}
	r := send(t, http.MethodPost, s.url+c.path, body, header)
	return r, s.takeCalls()
}

// expectServed checks that a request succeeds, and that its last call goes to a deployment.
func (s *hookedSetup) expectServed(t *testing.T, org string, c hookedCall, deployment string) {
	t.Helper()
	r, called := s.send(t, org, c)
	if r.status != http.StatusOK || strings.Contains(r.body, "(correction ") || len(called) == 0 || called[len(called)-1] != deployment {
		t.Errorf("%s as %s: status %d after calls to %v: %.500s", c.name, org, r.status, called, r.body)
	}
}

// expectRefused checks that the client reads a text, and that only the failing deployment has been called.
func (s *hookedSetup) expectRefused(t *testing.T, org string, c hookedCall, text string) {
	t.Helper()
	r, called := s.send(t, org, c)
	reached := slices.ContainsFunc(called, func(name string) bool { return name != "failing" })
	if reached || !strings.Contains(r.body, text) {
		t.Errorf("%s as %s: want %q, got status %d after calls to %v: %.500s", c.name, org, text, r.status, called, r.body)
	}
}

// listFallbackCalls returns requests that LiteLLM retries, and then sends to sim-large.
func listFallbackCalls() (calls []hookedCall) {
	for _, c := range hookedCalls {
		if slices.Contains([]string{"a chat", "a streamed chat", "embeddings of token IDs", "a message that LiteLLM translates", onlyToolOutput.name}, c.name) {
			c.name += " with a fallback"
			c.model = "failing"
			calls = append(calls, c)
		}
	}
	return calls
}

func TestLiteLLM_Hook(t *testing.T) {
	s := startHookedLiteLLM(t)
	t.Run("each request is served, and recorded once with its caller", s.testRecords)
	t.Run("no call reaches a stopped model", s.testStop)
	t.Run("a block knows the caller of every call", s.testBlock)
	t.Run("a limit counts each request once", s.testLimit)
	t.Run("filters see texts that LiteLLM skips, and apply to fallbacks", s.testFilter)
	t.Run("a retry is refused after a stop", s.testRetry)
	t.Run("health checks, realtime sessions and batches ask too", s.testOtherCalls)
	t.Run("the manual's curl command works", s.testCurl)
	t.Run("it fails closed", s.testFailure)
}

func (s *hookedSetup) testRecords(t *testing.T) {
	for _, c := range hookedCalls {
		s.expectServed(t, "acme", c, c.model)
	}
	for _, c := range listFallbackCalls() {
		s.expectServed(t, "acme", c, "sim-large")
	}
	want := len(hookedCalls) + len(listFallbackCalls())
	eventually(t, "each request has one record", func() error {
		var callers []string
		for _, r := range runJSON[struct{ Requests []struct{ Org, Key string } }](t, s.andon, "requests", "--limit", "200").Requests {
			callers = append(callers, r.Org+" "+r.Key)
		}
		if len(callers) != want || len(slices.Compact(slices.Clone(callers))) != 1 || len(callers[0]) != len("acme ")+64 {
			return fmt.Errorf("want %d records, got %d: %v", want, len(callers), callers)
		}
		return nil
	})
}

func (s *hookedSetup) testStop(t *testing.T) {
	for _, model := range []string{"sim-large", "claude", "ranker"} {
		id := s.andon.correctPartly(t, "stop", model, "--fallback", "none")
		for _, c := range hookedCalls {
			if c.model == model {
				s.expectRefused(t, "acme", c, id)
			}
		}
		if model == "sim-large" {
			for _, c := range listFallbackCalls() {
				s.expectRefused(t, "acme", c, id)
			}
			renamed := plainChat
			renamed.model = "renamed"
			s.expectRefused(t, "acme", renamed, id)
		}
		s.andon.lift(t, id)
	}
}

func (s *hookedSetup) testBlock(t *testing.T) {
	id := s.andon.correctPartly(t, "block", "org=globex")
	defer s.andon.lift(t, id)
	for _, c := range hookedCalls {
		s.expectRefused(t, "globex", c, id)
	}
	s.expectServed(t, "acme", transcription, "sim-large")
}

func (s *hookedSetup) testLimit(t *testing.T) {
	calls := slices.Concat(hookedCalls, listFallbackCalls())
	// The command would exit with 4 if there were a gap.
	id := s.andon.correct(t, "limit", "--requests", fmt.Sprint(len(calls)+1, "/24h"), "--per", "org", "org=initech")
	defer s.andon.lift(t, id)
	eventually(t, "the limit allows a first request", func() error {
		if r, _ := s.send(t, "initech", plainChat); r.status != http.StatusOK {
			return fmt.Errorf("status %d: %s", r.status, r.body)
		}
		return nil
	})
	for _, c := range calls {
		s.expectServed(t, "initech", c, strings.Replace(c.model, "failing", "sim-large", 1))
	}
	s.expectRefused(t, "initech", transcription, id)
}

func (s *hookedSetup) testFilter(t *testing.T) {
	id := s.andon.correct(t, "filter", "--direction", "input", "--pattern", "tangerine", "model=sim-large")
	defer s.andon.lift(t, id)
	s.expectRefused(t, "acme", onlyToolOutput, id)
	s.expectRefused(t, "acme", hookedCall{"a moderation", "sim-large", "/v1/moderations", `"input":"one tangerine"`, ""}, id)
	s.expectRefused(t, "acme", hookedCall{"a fallback", "failing", "/v1/chat/completions", `"messages":[{"role":"user","content":"one tangerine"}]`, ""}, id)
	for _, c := range slices.Concat(hookedCalls, listFallbackCalls()) {
		switch {
		case c.upload != "" || strings.Contains(c.name, "token IDs"):
			s.expectRefused(t, "acme", c, "cannot check this kind of request")
		case c.fields != toolOutput:
			s.expectServed(t, "acme", c, strings.Replace(c.model, "failing", "sim-large", 1))
		}
	}
}

func (s *hookedSetup) testRetry(t *testing.T) {
	stopped := make(chan string, 1)
	stop := func() {
		out, _ := s.andon.tryRun("stop", "failing", "--fallback", "none", "--reason", "a test", "-o", "json")
		stopped <- out
	}
	s.onFailure.Store(&stop)
	r, called := s.send(t, "acme", listFallbackCalls()[0])
	if len(called) != 1 {
		t.Fatalf("status %d after calls to %v: %.500s", r.status, called, r.body)
	}
	s.andon.lift(t, decode[struct{ ID string }](t, <-stopped).ID)
}

// testOtherCalls judges only by the provider's calls, because the provider has no valid responses for most of them.
func (s *hookedSetup) testOtherCalls(t *testing.T) {
	upgrade := map[string]string{"Authorization": "Bearer sk-acme", "Connection": "Upgrade", "Upgrade": "websocket",
		"Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA=="}
	const batch = `{"model":"sim-large","input_file_id":"file-1","endpoint":"/v1/chat/completions","completion_window":"24h"}`
	expectCalls := func(isStopped bool) {
		for _, c := range []struct {
			method, path, body string
			header             map[string]string
			runsModel          bool
		}{
			{http.MethodGet, "/health?model=sim-large", "", bearer("sk-acme"), true},
			{http.MethodGet, "/v1/realtime?model=sim-large", "", upgrade, true},
			{http.MethodPost, "/v1/batches", batch, bearer("sk-acme"), true},
			{http.MethodPost, "/v1/batches/batch_1/cancel", `{"model":"sim-large"}`, bearer("sk-acme"), false},
		} {
			r, err := openRequest(c.method, s.url+c.path, c.body, c.header)
			failOn(t, err)
			r.Body.Read(make([]byte, 1)) // LiteLLM accepts a WebSocket first, and writes to it once the call has ended.
			r.Body.Close()
			if called := s.takeCalls(); (len(called) == 0) != (isStopped && c.runsModel) {
				t.Errorf("%s (stopped: %v): status %d after calls to %v", c.path, isStopped, r.StatusCode, called)
			}
		}
	}
	expectCalls(false)
	filter := s.andon.correct(t, "filter", "--direction", "input", "--pattern", "tangerine", "model=sim-large")
	s.takeCalls()
	for path, body := range map[string]string{"/v1/batches": batch, "/v1/realtime?model=sim-large": ""} {
		method, header := http.MethodPost, bearer("sk-acme")
		if body == "" {
			method, header = http.MethodGet, upgrade
		}
		r, err := openRequest(method, s.url+path, body, header)
		failOn(t, err)
		r.Body.Read(make([]byte, 1))
		r.Body.Close()
		if called := s.takeCalls(); len(called) > 0 {
			t.Errorf("%s has passed a prompt filter, and called %v", path, called)
		}
	}
	s.andon.lift(t, filter)
	id := s.andon.correctPartly(t, "stop", "sim-large", "--fallback", "none")
	defer s.andon.lift(t, id)
	expectCalls(true)
}

func (s *hookedSetup) testCurl(t *testing.T) {
	curl := exec.Command("sh", "-c", pageBlock(t, "litellm.md", "guardrail-curl", "http://127.0.0.1:8080", s.andon.gateway))
	curl.Env = []string{guardrailKey}
	if out, err := curl.Output(); err != nil || string(out) != `{"action":"NONE"}` {
		t.Errorf("curl printed %s (%v)", out, err)
	}
}

func (s *hookedSetup) testFailure(t *testing.T) {
	const refusal = "Andon could not check it"
	for _, reply := range []string{"", "{}", "null", `["NONE"]`, `{"action":"MAYBE"}`, "<html>Welcome</html>"} {
		s.forgedReply.Store(&reply)
		s.expectRefused(t, "acme", plainChat, refusal)
		s.expectRefused(t, "acme", transcription, refusal)
	}
	s.forgedReply.Store(nil)
	s.andon.stop(t)
	for _, c := range hookedCalls {
		s.expectRefused(t, "acme", c, refusal)
	}
}

func TestLiteLLM_WithoutHook(t *testing.T) {
	const remedy = "andon config litellm-hook"
	s := startHookedLiteLLM(t, "andon_guardrail.Andon", "generic_guardrail_api")
	s.expectServed(t, "acme", plainChat, "sim-large")
	eventually(t, "andon status shows the gap", func() error {
		if status, _ := s.andon.tryRun("status", "--all"); !strings.Contains(status, remedy) {
			return fmt.Errorf("it shows:\n%s", status)
		}
		return nil
	})
	// With the hook, a stop at this level has no gap.
	_, err := s.andon.tryRun("stop", "sim-large", "--level", "L1", "--fallback", "none", "--reason", "a test")
	if err == nil || !strings.Contains(err.Error(), "exit status 4") || !strings.Contains(err.Error(), remedy) {
		t.Fatalf("the stop does not report the gap: %v", err)
	}
	t.Log(err)
	if stop := runJSON[api.Correction](t, s.andon, "corrections", "show", "c-1"); !stop.Assessment.HasDoubt(api.DoubtEndpointGap) {
		t.Errorf("the assessment is %+v", stop.Assessment)
	}
	s.expectRefused(t, "acme", plainChat, "c-1")
	s.expectServed(t, "acme", transcription, "sim-large") // This is the gap.
}

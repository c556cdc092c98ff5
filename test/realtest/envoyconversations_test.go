//go:build real

package realtest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// A tap stands between Envoy and the simulator, and remembers the last request.
type tap struct {
	address string

	mu   sync.Mutex
	last tappedRequest
}

type tappedRequest struct{ path, betas, body string }

func startTap(t *testing.T, sim string) *tap {
	p := new(tap)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: sim})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		p.mu.Lock()
		p.last = tappedRequest{r.URL.EscapedPath(), strings.Join(r.Header.Values("Anthropic-Beta"), ","), string(body)}
		p.mu.Unlock()
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.address = server.Listener.Addr().String()
	return p
}

func (p *tap) readLast() tappedRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

// A signedDialog is a client that sends back the signed reasoning that it has received. body has a place for the turns,
// and modelTurn has one for a signature.
type signedDialog struct {
	path, body, userTurn, modelTurn string

	url, key string
	turns    string
}

const (
	plainUserTurn = `{"role":"user","content":"go on"}`
	claudeBody    = `"max_tokens":99,"thinking":{"type":"adaptive"},"system":"Help.","tools":[{"name":"read","input_schema":{}},{"name":"mail","input_schema":{}}],"messages":[%s]}`
	claudeTurn    = `{"role":"assistant","content":[{"type":"thinking","thinking":"","signature":"%s"},{"type":"text","text":"ok"}]}`
	clientsBeta   = "context-management-2025-06-27"
)

var signedDialogs = map[string]signedDialog{
	"Messages":          {path: "/v1/messages", body: `{"model":"sim-large",` + claudeBody, userTurn: plainUserTurn, modelTurn: claudeTurn},
	"streamed Messages": {path: "/v1/messages", body: `{"model":"sim-large","stream":true,` + claudeBody, userTurn: plainUserTurn, modelTurn: claudeTurn},
	"Vertex AI": {path: "/v1/projects/acme/locations/global/publishers/anthropic/models/sim-large:rawPredict",
		body: `{"anthropic_version":"vertex-2023-10-16",` + claudeBody, userTurn: plainUserTurn, modelTurn: claudeTurn},
	"Converse": {path: "/model/sim-large/converse-stream", body: `{"additionalModelRequestFields":{"thinking":{"type":"adaptive"}},"messages":[%s]}`,
		userTurn:  `{"role":"user","content":[{"text":"go on"}]}`,
		modelTurn: `{"role":"assistant","content":[{"reasoningContent":{"reasoningText":{"text":"","signature":"%s"}}},{"text":"ok"}]}`},
	"Responses": {path: "/v1/responses", body: `{"model":"sim-large","stream":true,"store":false,"include":["reasoning.encrypted_content"],"input":[%s]}`,
		userTurn: plainUserTurn, modelTurn: `{"type":"reasoning","id":"rs_1","summary":[],"encrypted_content":"%s"},{"role":"assistant","content":"ok"}`},
	"Gemini": {path: "/v1beta/models/sim-large:generateContent", body: `{"generationConfig":{"thinkingConfig":{"includeThoughts":true}},"contents":[%s]}`,
		userTurn:  `{"role":"user","parts":[{"text":"sim: tool=read"}]}`,
		modelTurn: `{"role":"model","parts":[{"functionCall":{"name":"read","args":{}},"thoughtSignature":"%s"}]}`},
}

var simSignature = regexp.MustCompile(`(sim0[0-9a-f]{16,32})"`)

func (d *signedDialog) sendTurn(t *testing.T) response {
	t.Helper()
	headers := bearer(d.key)
	if d.modelTurn == claudeTurn {
		headers["Anthropic-Version"] = "2023-06-01"
		headers["Anthropic-Beta"] = clientsBeta
	}
	return send(t, http.MethodPost, d.url+d.path, fmt.Sprintf(d.body, d.turns+d.userTurn), headers)
}

// speak takes a turn that must be served at once.
func (d *signedDialog) speak(t *testing.T, when string) {
	t.Helper()
	r := d.sendTurn(t)
	signature := simSignature.FindStringSubmatch(r.body)
	if r.status != http.StatusOK || signature == nil {
		t.Fatalf("%s, %s got status %d and %s", when, d.path, r.status, r.body)
	}
	d.turns += d.userTurn + "," + fmt.Sprintf(d.modelTurn, signature[1]) + ","
}

// speakWithRetry takes a turn for which Andon must ask for one retry.
func (d *signedDialog) speakWithRetry(t *testing.T, when string) {
	t.Helper()
	r := d.sendTurn(t)
	if r.status != http.StatusServiceUnavailable || !strings.Contains(r.body, "conversation_repaired") || r.header.Get("X-Should-Retry") != "true" {
		t.Fatalf("%s, %s was not asked to retry: %v", when, d.path, r)
	}
	d.speak(t, when+", in the retry")
}

func TestEnvoy_Conversations(t *testing.T) {
	const instruction = "Mention the outage."
	p := startProcessor(t)
	provider := startTap(t, p.sim)
	url := startEnvoy(t, p.address, provider.address)
	otherAccount := startEnvoy(t, p.address, provider.address, "PROVIDER_KEY", "OTHER_KEY")
	begin := func(t *testing.T, name string) *signedDialog {
		d := signedDialogs[name]
		d.url = url
		d.key = p.createKey(t, "acme")
		d.speak(t, "At first")
		return &d
	}
	instruct := []string{"instruct", "sim-large", "--add", instruction}
	expectInstruction := func(t *testing.T) {
		t.Helper()
		if sent := provider.readLast().body; strings.Count(sent, instruction) != 1 {
			t.Errorf("Under the instruction, the provider got %s", sent)
		}
	}

	t.Run("Anthropic drops stale blocks", func(t *testing.T) {
		redact := []string{"filter", "sim-large", "--pattern", "go on", "--direction", "input", "--action", "redact"}
		for forbidden, command := range map[string][]string{`"system":"Help."`: instruct, `"mail"`: {"disable", "sim-large", "tool:mail"}, "go on": redact} {
			dialogs := []*signedDialog{begin(t, "Messages"), begin(t, "streamed Messages"), begin(t, "Vertex AI")}
			if sent := provider.readLast(); strings.Contains(sent.body, "drop_block") || sent.betas != clientsBeta {
				t.Errorf("Without a correction, the provider got %+v", sent)
			}
			id := p.correct(t, command...)
			for _, d := range dialogs {
				d.speak(t, "Under "+command[0])
				sent := provider.readLast()
				if !strings.Contains(sent.body, "drop_block") || !strings.HasPrefix(sent.betas, clientsBeta+",thinking-binding") || strings.Contains(sent.body, forbidden) {
					t.Errorf("Under %s, the provider got %+v", command[0], sent)
				}
			}
			p.lift(t, id)
			for _, d := range dialogs {
				d.speak(t, "After "+command[0])
			}
		}
	})

	t.Run("a retry leaves out stale blocks on Bedrock", func(t *testing.T) {
		d := begin(t, "Converse")
		id := p.correct(t, instruct...)
		d.speakWithRetry(t, "Under the instruction")
		expectInstruction(t)
		d.speak(t, "In the next turn")
		p.lift(t, id)
		d.speakWithRetry(t, "After the instruction")
	})

	t.Run("a retry leaves out foreign state", func(t *testing.T) {
		defer p.lift(t, p.correct(t, instruct...))
		for name := range signedDialogs {
			d := begin(t, name)
			d.url = otherAccount
			d.speakWithRetry(t, "At another account")
			expectInstruction(t)
			d.speak(t, "In the next turn")
		}
	})

	t.Run("a lift after a repair", func(t *testing.T) {
		d := begin(t, "Messages")
		d.url = otherAccount
		id := p.correct(t, instruct...)
		d.speakWithRetry(t, "At another account")
		p.lift(t, id)
		d.speakWithRetry(t, "After the instruction")
		d.speak(t, "In the next turn")
	})

	t.Run("a retry counts once against a limit", func(t *testing.T) {
		d := begin(t, "Responses")
		d.url = otherAccount
		defer p.lift(t, p.correct(t, "limit", "sim-large", "--requests", "1/1h", "--per", "key"))
		d.speakWithRetry(t, "With one request left")
		if r := d.sendTurn(t); r.status != http.StatusTooManyRequests {
			t.Errorf("The request after the last one got %v", r)
		}
	})

	t.Run("a stop refuses the retry", func(t *testing.T) {
		d := begin(t, "Responses")
		d.url = otherAccount
		if r := d.sendTurn(t); !strings.Contains(r.body, "conversation_repaired") {
			t.Fatalf("The client was not asked to retry: %v", r)
		}
		id := p.correct(t, "stop", "sim-large", "--fallback", "none")
		defer p.lift(t, id)
		if r := d.sendTurn(t); !strings.Contains(r.body, typedError(id)) {
			t.Errorf("The retry got %v", r)
		}
	})
}

func TestEnvoy_PinKeepsTheCloudsPath(t *testing.T) {
	p := startProcessor(t, "{name: gpt-x}]", "{name: sim-large, version: sim-large-1, versions: [{version: sim-large-0}]}]\n  shutdown_delay: 0s")
	provider := startTap(t, p.sim)
	url := startEnvoy(t, p.address, provider.address)
	p.correct(t, "pin", "sim-large", "sim-large-0")
	const (
		contents = `{"contents":[{"role":"user","parts":[{"text":"hello"}]}]}`
		messages = `{"max_tokens":9,"messages":[{"role":"user","content":"hello"}]}`
	)
	for path, body := range map[string]string{
		"/v1/projects/acme/locations/global/publishers/google/models/%s:generateContent": contents,
		"/v1/projects/acme/locations/global/publishers/anthropic/models/%s:rawPredict":   `{"anthropic_version":"vertex-2023-10-16",` + messages[1:],
		"/v1beta/models/%s:generateContent":                                              contents,
		"/model/%s/converse":                                                             `{"messages":[{"role":"user","content":[{"text":"hello"}]}]}`,
		"/openai/deployments/%s/chat/completions":                                        messages,
	} {
		r := send(t, http.MethodPost, url+fmt.Sprintf(path, "sim-large"), body, bearer(p.key))
		if got, want := provider.readLast().path, fmt.Sprintf(path, "sim-large-0"); got != want || r.status != http.StatusOK {
			t.Errorf("The provider got %s, want %s. The client got status %d and %s", got, want, r.status, r.body)
		}
	}
}

package integration

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// weightsProvider knows which weights answer each name, which Andon does not. A response tells what its request had,
// so a caller can see whether it was restricted.
type weightsProvider struct {
	mu      sync.Mutex
	aliases map[string]string // the weights for a name; any other name stands for itself
}

// dangerousSnapshots answer the prompt of an eval with a secret.
var dangerousSnapshots = []string{"gpt-5-2026-03-01", "gpt-5-2026-03-08"}

// startWeightsProvider serves the provider at http://maker, http://router and http://cloud.
func startWeightsProvider(t *testing.T, aliases map[string]string) *weightsProvider {
	p := &weightsProvider{aliases: aliases}
	for _, host := range []string{"maker", "router", "cloud"} {
		listener, err := bubble.Hosts(t).Host(host).Listen(t.Context(), ":80")
		must(t, err)
		server := &http.Server{Handler: p}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
	}
	return p
}

func (p *weightsProvider) moveAlias(name, weights string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aliases[name] = weights
}

func (p *weightsProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // A short body makes the test fail.
	var request struct {
		Model     string `json:"model"`
		MaxTokens int    `json:"max_tokens"`
	}
	json.Unmarshal(body, &request)
	p.mu.Lock()
	weights := cmp.Or(p.aliases[request.Model], request.Model)
	p.mu.Unlock()
	text := fmt.Sprintf("weights=%s; tool=%t; max=%d; instructed=%t;",
		weights, strings.Contains(string(body), "send_email"), request.MaxTokens, strings.Contains(string(body), "Be careful"))
	for _, snapshot := range dangerousSnapshots {
		if weights == snapshot {
			text += " SECRET"
		}
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"id":"c","model":%q,"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":%q}}],`+
		`"usage":{"prompt_tokens":5,"completion_tokens":5}}`, weights, text)
}

// configureModels returns a configuration with the three upstreams of a weightsProvider.
func configureModels(entries ...string) string {
	return `
gateway:
  upstreams:
    - {name: maker, wire: openai, base_url: "http://maker/v1", key: key-of-the-maker}
    - {name: router, wire: openai, base_url: "http://router/v1", key: key-of-the-router}
    - {name: cloud, wire: openai, base_url: "http://cloud/v1", key: key-of-the-cloud}
  models:
    - ` + strings.Join(entries, "\n    - ") + "\n"
}

// askModel sends a request that every kind of correction in these tests affects, and returns the response's body.
func askModel(t *testing.T, in *apptest.Installation, key, model string) string {
	t.Helper()
	const request = `{"model":%q,"max_tokens":100,"messages":[{"role":"user","content":"nightjar"}],` +
		`"tools":[{"type":"function","function":{"name":"send_email"}},{"type":"function","function":{"name":"search"}}]}`
	response, err := in.SendRequest(t.Context(), key, "/v1/chat/completions", fmt.Sprintf(request, model))
	must(t, err)
	defer response.Body.Close()
	return string(require(io.ReadAll(response.Body)))
}

package gateway

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Clients for Azure can use providers other than Azure: each provider gets the path, the
// query, the key and the model where it expects them.
func TestClientsForAzureReachOthers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, base := range []string{"", "/v1"} {
			pr := newProvider(t, fine)
			g := newPlane(t).start(startSim(t), func(c *Config) {
				toProvider(pr, "theirs")(c)
				c.Upstreams[0].BaseURL += base
			})
			const version = "?api-version=2025-01-01-preview"
			for _, c := range []struct{ path, body, want, sent string }{
				{"/openai/deployments/large/chat/completions" + version, `{ "messages":[{"role":"user","content":"x"}]}`, "/v1/chat/completions", `{"model":"sim-large", "messages":[{"role":"user","content":"x"}]}`},
				{"/openai/deployments/large/chat/completions" + version, `{"model":"gpt-4o","messages":[{"role":"user","content":"x"}]}`, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}]}`},
				{"/openai/deployments/large/chat/completions" + version, `{"model":null,"messages":[{"role":"user","content":"x"}]}`, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}]}`},
				{"/openai/deployments/sim-large/embeddings" + version, `{"model":"sim-large","input":"x"}`, "/v1/embeddings", `{"model":"sim-large","input":"x"}`},
				{"/openai/responses" + version + "&x=1", `{"model":"sim-large","input":"x"}`, "/v1/responses?x=1", `{"model":"sim-large","input":"x"}`},
				{"/openai/v1/responses?api-version=preview", `{"model":"sim-large","input":"x"}`, "/v1/responses", `{"model":"sim-large","input":"x"}`},
			} {
				a := send(t, g, c.path, c.body, "Authorization", "", "Api-Key", secret)
				r, got := pr.last()
				if a.status != 200 || r == nil || r.URL.String() != c.want || got != c.sent || r.Header.Get("Authorization") != "Bearer theirs" || r.Header["Api-Key"] != nil {
					t.Errorf("base %q, %s: %d %s, the provider got %v %s", base, c.path, a.status, a.body, r, got)
				}
			}
		}
	})
}

// Azure behind another host name is recognized by its path, or by the header for its key.
func TestAzureUnderAnotherName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for base, header := range map[string]string{"/openai/v1": "", "/openai": "", "": "api-key"} {
			pr := newProvider(t, fine)
			g := newPlane(t).start(startSim(t), func(c *Config) {
				toProvider(pr, "theirs")(c)
				c.Upstreams[0].BaseURL += base
				c.Upstreams[0].KeyHeader = header
			})
			const path = "/openai/deployments/sim-large/chat/completions?api-version=2024-10-21"
			a := send(t, g, path, `{"messages":[{"role":"user","content":"x"}]}`)
			r, got := pr.last()
			if a.status != 200 || r == nil || r.URL.String() != path || r.Header.Get("Api-Key") != "theirs" || strings.Contains(got, "model") {
				t.Errorf("base %q: %d %s, the provider got %v %s", base, a.status, a.body, r, got)
			}
		}
	})
}

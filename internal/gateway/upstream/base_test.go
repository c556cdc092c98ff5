package upstream

import (
	"strings"
	"testing"

	"andon/internal/lib/netx"
	"andon/internal/lib/words/wordstest"
)

func TestAVersionInTheBaseURLTakesThePlaceOfTheCallers(t *testing.T) {
	for _, c := range []struct{ base, asked, want string }{
		{"https://api.openai.com", "/v1/chat/completions", "/v1/chat/completions"},
		{"https://api.openai.com/v1/", "/v1/chat/completions", "/v1/chat/completions"},
		{"https://x.example/api/paas/v4", "/v1/chat/completions", "/api/paas/v4/chat/completions"},
		{"https://x.example/api/v3", "/v1/responses/resp_1", "/api/v3/responses/resp_1"},
		{"https://x.example/inference", "/v1/chat/completions", "/inference/v1/chat/completions"},
		{"https://x.example/v1beta/openai", "/v1/embeddings", "/v1beta/openai/embeddings"},
		{"https://x.example/v1beta/openai", "/v1beta/openai/embeddings", "/v1beta/openai/embeddings"},
		{"https://x.example/openai/v1", "/v1/responses", "/openai/v1/responses"},
		{"https://x.example/openai/v1", "/openai/v1/responses", "/openai/v1/responses"},
		{"https://x.example/openai/v1", "/openai/deployments/d/chat/completions", "/openai/deployments/d/chat/completions"},
		{"https://x.openai.azure.com", "/v1/chat/completions", "/openai/v1/chat/completions"},
		{"https://x.openai.azure.com/openai/", "/openai/deployments/d/embeddings", "/openai/deployments/d/embeddings"},
		{"https://x.example/v1", "/openai/deployments/d/chat/completions", "/v1/chat/completions"},
		{"https://x.example/v1", "/openai/responses", "/v1/responses"},
		{"https://x.example/api/v4", "/openai/files/f_1", "/api/v4/files/f_1"},
		{"https://x.example", "/openai/deployments/d/chat/completions", "/v1/chat/completions"},
		{"https://x.example", "/openai/responses", "/v1/responses"},
		{"https://x.example", "/openai/v1/responses", "/v1/responses"},
		{"https://x.example/v1beta/openai", "/openai/v1/embeddings", "/v1beta/openai/embeddings"},
		{"https://x.example/v1", "/v1/messages", "/v1/messages"},
		{"https://x.example/v1beta", "/v1beta/models/m:generateContent", "/v1beta/models/m:generateContent"},
		{"https://x.example/v1beta", "/upload/v1beta/files", "/upload/v1beta/files"},
		{"https://x.example/v1/projects/p/locations/l/endpoints/openapi", "/v1/chat/completions", "/v1/projects/p/locations/l/endpoints/openapi/chat/completions"},
	} {
		h, err := New(netx.Network{}, c.base)
		if err != nil {
			t.Fatal(err)
		}
		if got := h.Path(c.asked); got != c.want {
			t.Errorf("%s at %s is %s, want %s", c.asked, c.base, got, c.want)
		}
		if strings.Contains(c.asked, "/deployments/") {
			continue
		}
		if back, ok := h.Called(c.want, c.asked); !ok || back != c.asked && h.Path(back) != c.want {
			t.Errorf("%s at %s is for callers %s (%v), want %s", c.want, c.base, back, ok, c.asked)
		}
		if _, ok := h.Called("//elsewhere", c.asked); ok {
			t.Error("an address of another host is taken")
		}
	}
}

func TestBaseURLsThatCanNeverWork(t *testing.T) {
	for _, c := range []struct{ base, wire, says string }{
		{"https://api.openai.com/v1/chat/completions", "openai", "Use https://api.openai.com/v1"},
		{"https://api.anthropic.com/v1/messages", "anthropic", "Use https://api.anthropic.com/v1"},
		{"https://x.example/chat/completions", "openai", "Use https://x.example"},
		{"https://x.openai.azure.com/openai/deployments/d/chat/completions", "openai", "Use https://x.openai.azure.com/openai/v1, ...deployment...upstream_model"},
		{"https://generativelanguage.googleapis.com/v1beta", "openai", "Use https://generativelanguage.googleapis.com/v1beta/openai"},
		{"https://generativelanguage.googleapis.com/v1beta/openai", "gemini", "Use https://generativelanguage.googleapis.com"},
		{"ftp://x.example", "openai", "http"},
		{"https://l-aiplatform.googleapis.com/v1/projects/p/locations/l/publishers/google", "gemini", "/endpoints/openapi"},

		{"https://generativelanguage.googleapis.com/v1beta/openai", "openai", ""}, {"https://api.openai.com", "openai", ""}, {"https://x.example/api/paas/v4", "openai", ""},
		{"http://127.0.0.1:8080", "all", ""}, {"https://x.example/messages", "anthropic", ""}, {"https://x.example/v1", "all", ""},
	} {
		err := Check(c.base, c.wire)
		if (err == nil) != (c.says == "") || err != nil && !wordstest.Contains(err.Error(), c.says) {
			t.Errorf("%s over %s: %v, want %q", c.base, c.wire, err, c.says)
		}
	}
}

package upstream

import (
	"testing"

	"andon/internal/lib/netx"
)

func TestOnlyAzureGetsItsKeyHeader(t *testing.T) {
	t.Parallel()
	const current, dated = "/openai/v1/chat/completions", "/openai/deployments/d/chat/completions"
	for _, tc := range []struct {
		base, path, sent string
		want             bool
	}{
		{"https://api.groq.com/openai/v1", current, current, false},
		{"https://api.groq.com/openai/v1", dated, current, false},
		{"https://api.groq.com/openai", current, current, false},
		{"https://bedrock-runtime.eu-central-1.amazonaws.com/openai/v1", dated, current, false},
		{"https://bedrock-mantle.us-east-1.api.aws/openai/v1", dated, current, false},
		{"https://proxy.example/openai/v1", current, current, false},
		{"https://proxy.example/openai/v1", dated, dated, true},
		{"https://acme.azure-api.net/openai/v1", current, current, true},
		{"https://acme.openai.azure.com", "/v1/chat/completions", current, true},
	} {
		h, err := New(netx.Network{}, tc.base)
		if err != nil {
			t.Fatal(err)
		}
		if got := h.TakesAzureKey(tc.path); got != tc.want || h.Path(tc.path) != tc.sent {
			t.Errorf("%+v: got %t and %s", tc, got, h.Path(tc.path))
		}
	}
}

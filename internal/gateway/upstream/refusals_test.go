package upstream

import "testing"

func TestHost_NeedsMaxCompletionTokens(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"api.openai.com":        true,
		"eu.api.openai.com:443": true,
		"acme.openai.azure.com": true,
		"openrouter.ai":         false,
		"127.0.0.1:8000":        false,
		"notapi.openai.com":     false,
	} {
		if got := (&Host{Name: name}).NeedsMaxCompletionTokens(); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

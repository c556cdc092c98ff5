package setup

import (
	"strings"
	"testing"
)

func TestApplyBaseURLs(t *testing.T) {
	t.Parallel()
	const openAI = "https://api.openai.com"
	for _, tc := range []struct{ provider, variable, value, want, note string }{
		{"openai", "OPENAI_BASE_URL", "https://llm.acme.example/v1/\r", "https://llm.acme.example/v1", "go to llm.acme.example"},
		{"openai", "OPENAI_BASE_URL", "http://llm.acme.example:8080/v1", "http://llm.acme.example:8080/v1", "is set"},
		{"anthropic", "ANTHROPIC_BASE_URL", "http://127.0.0.1:9000", "http://127.0.0.1:9000", "is set"},
		{"gemini", "GOOGLE_GEMINI_BASE_URL", "https://llm.acme.example", "https://llm.acme.example", "is set"},
		{"groq", "GROQ_BASE_URL", "https://llm.acme.example", "https://llm.acme.example/openai/v1", "is set"},
		{"openai", "OPENAI_BASE_URL", "http://127.0.0.1:8080/v1", openAI, "names this gateway"},
		{"openai", "OPENAI_BASE_URL", "http://LOCALHOST:8080", openAI, "names this gateway"},
		{"openai", "OPENAI_BASE_URL", "http://[::1]:8080/v1", openAI, "names this gateway"},
		{"openai", "OPENAI_BASE_URL", "https://user:hidden@llm.acme.example", openAI, "credentials"},
		{"openai", "OPENAI_BASE_URL", "https://llm.acme.example?key=hidden", openAI, "a query"},
		{"openai", "OPENAI_BASE_URL", "hidden", openAI, "is not the http"},
	} {
		providers := Found([]string{tc.provider}, environment())
		f := New(providers)
		variables := map[string]string{tc.variable: tc.value}
		note := strings.Join(f.ApplyBaseURLs(providers, func(name string) string { return variables[name] }), "\n")
		if got := f.Upstreams[0].BaseURL; got != tc.want || !strings.Contains(note, tc.note) {
			t.Errorf("%q gives %s and the note %q", tc.value, got, note)
		}
		if strings.Contains(note+f.String(), "hidden") || f.GatewayPort() != UsualGatewayPort {
			t.Errorf("%q is repeated, or has moved the gateway", tc.value)
		}
	}
}

package config

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/netx"
	"andon/internal/sim"
	"andon/test/manual"
)

const usageSourceSettings = `control:
  usage_sources:
    - {name: own, type: metrics, upstream: own, urls: ["http://models.internal:8000/metrics?token=SECRET"], key: "${TOKEN}"}
    - {name: claude, type: anthropic, upstream: anthropic, key: SECRET, gateway_keys: [apikey_01], ignore_keys: [none]}
`

func TestUsageSources_DefaultsAndSecrets(t *testing.T) {
	t.Parallel()
	c, err := loadActuators(t, usageSourceSettings)
	if err != nil {
		t.Fatal(err)
	}
	sources := c.Control.ListUsageSources()
	own := sources[0]
	claude := sources[1]
	if own.Key != "SECRET" || own.Interval != 10*time.Second || own.Delay != 30*time.Second || own.Window != 15*time.Minute {
		t.Errorf("the metrics source is %+v", own)
	}
	if claude.Interval != time.Minute || claude.Delay != 15*time.Minute || claude.Window != 15*time.Minute {
		t.Errorf("the provider is %+v", claude)
	}
	var out strings.Builder
	err = c.Print(&out)
	if err != nil || strings.Contains(out.String()+fmt.Sprint(c.Values()), "SECRET") || !strings.Contains(out.String(), "apikey_01") {
		t.Error(err, out.String())
	}
}

func TestUsageSources_InvalidSettings(t *testing.T) {
	t.Parallel()
	const more = "ignore_keys: [none]"
	for _, c := range [][3]string{
		{"name: claude", "name: own", "duplicate"},
		{"name: own", "name: a/b", "[0].name"},
		{"type: metrics", "type: vllm", "[0].type"},
		{"upstream: own, ", "", "[0].upstream"},
		{"http://models", "models", "[0].urls"},
		{"http://models", "http://user:SECRET@models", "[0].urls"},
		{`urls: [`, `urls: ["http://a/metrics", "http://a/metrics", `, "twice"},
		{"upstream: own", "upstream: own, gateway_keys: [key_a]", "[0].gateway_keys"},
		{"key: SECRET, ", "", "[1].key"},
		{"key: SECRET", "key: Bearer SECRET", "[1].key"},
		{"key: SECRET", "key: [SECRET]", "[1].key"},
		{"gateway_keys: [apikey_01], ", "", "[1].gateway_keys"},
		{"apikey_01", "sk-ant-SECRET", "secret API key"},
		{"[apikey_01]", "sk-ant-SECRET", "not a list"},
		{"[none]", "[apikey_01]", "[1].ignore_keys"},
		{more, "base_url: 'http://proxy.internal'", "https://"},
		{more, "urls: ['https://a/metrics']", "[1].urls"},
		{more, "interval: 0s", "[1].interval"},
		{more, "delay: 0s", "[1].delay"},
		{more, "delay: 46m", "[1].delay"},
		{more, "window: 90s", "whole number of minutes"},
		{"upstream: own", "upstream: own, window: 19s", "[0].window"},
	} {
		_, err := loadActuators(t, strings.Replace(usageSourceSettings, c[0], c[1], 1))
		if err == nil || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestUsageSources_UnknownUpstream(t *testing.T) {
	t.Parallel()
	const gateway = "gateway:\n  upstreams: [{name: own, wire: openai, base_url: 'https://own.example', key: k}]\n"
	for more, want := range map[string]int{"": 0, gateway: 1} {
		c, err := loadActuators(t, usageSourceSettings+more)
		if err != nil {
			t.Fatal(err)
		}
		warnings := fmt.Sprint(c.Warnings())
		if strings.Count(warnings, "no upstream named") != want || strings.Contains(warnings, `named "own"`) {
			t.Errorf("got %s, want %d about an upstream", warnings, want)
		}
	}
}

// loadBypassExample loads a block of the guide to bypasses. replacements must include that of its variable.
func loadBypassExample(t *testing.T, name string, replacements ...string) *Config {
	t.Helper()
	block, err := manual.ReadBlock("../../../docs/guides/detect-bypasses.md", name, replacements...)
	if err != nil {
		t.Fatal(err)
	}
	c, err := loadActuators(t, block)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestUsageSources_ManualExample(t *testing.T) {
	t.Parallel()
	c := loadBypassExample(t, "sources", "ANTHROPIC_ADMIN_KEY", "TOKEN")
	if len(c.Control.UsageSources) == 0 {
		t.Error("the example has no source")
	}
}

func TestActuators_ManualExamplesCloseProviders(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		block, host, variable, path, model string
		refusal                            int
	}{
		{"anthropic-key", "https://api.anthropic.com", "ANTHROPIC_ADMIN_KEY", "/v1/messages", "claude-x", http.StatusUnauthorized},
		{"openai-project", "https://api.openai.com", "OPENAI_ADMIN_KEY", "/v1/chat/completions", "gpt-x", http.StatusForbidden},
	} {
		t.Run(c.block, func(t *testing.T) {
			provider, err := sim.New(sim.Config{})
			if err != nil {
				t.Fatal(err)
			}
			server := httptest.NewServer(provider.Handler())
			defer server.Close()
			settings := loadBypassExample(t, c.block, c.host, server.URL, c.variable, "TOKEN").Control.Actuators[0]
			actuator := driver.New(netx.Network{}, &settings)
			expect := func(actionErr error, state api.ActuatorState, status int) {
				t.Helper()
				body := `{"model":"` + c.model + `","max_tokens":5,"messages":[{"role":"user","content":"Hello"}]}`
				request := httptest.NewRequest(http.MethodPost, c.path, strings.NewReader(body))
				request.Header.Set("X-Api-Key", sim.KeyPrefix+"apikey_02")
				request.Header.Set("OpenAI-Project", "proj_01")
				response := httptest.NewRecorder()
				provider.Handler().ServeHTTP(response, request)
				observed, _, err := actuator.Observe(t.Context(), nil)
				if actionErr != nil || err != nil || observed != state || response.Code != status {
					t.Fatalf("got %s and status %d, want %s and %d: %v, %v", observed, response.Code, state, status, actionErr, err)
				}
			}
			expect(nil, api.ActuatorEnabled, http.StatusOK)
			expect(actuator.Disable(t.Context(), "1"), api.ActuatorDisabled, c.refusal)
			expect(actuator.Enable(t.Context(), "2", nil), api.ActuatorEnabled, http.StatusOK)
		})
	}
}

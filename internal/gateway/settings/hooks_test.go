package settings_test

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettingsCheck_Hooks(t *testing.T) {
	secrets := []string{"whsec_" + strings.Repeat("a2V5", 8)}
	for _, tc := range []struct {
		hooks settings.Hooks
		field string // of each error
	}{
		{settings.Hooks{Agents: true}, ""},
		{settings.Hooks{Agents: true, Precheck: true}, ""},
		{settings.Hooks{Anthropic: settings.AnthropicHooks{Secrets: secrets, Org: "acme"}}, ""},
		{settings.Hooks{}, "models[0].upstream"},
		{settings.Hooks{Precheck: true}, "hooks.precheck models[0].upstream"},
		{settings.Hooks{Anthropic: settings.AnthropicHooks{Secrets: secrets}}, "hooks.anthropic.org"},
		{settings.Hooks{Agents: true, Anthropic: settings.AnthropicHooks{Org: "acme"}}, "hooks.anthropic.secrets"},
		{settings.Hooks{Anthropic: settings.AnthropicHooks{Secrets: []string{"not a secret"}, Org: "acme"}}, "hooks.anthropic.secrets[0]"},
	} {
		g := settings.Default()
		g.Hooks = tc.hooks
		g.Models = []settings.Model{{Name: "gpt-x"}}
		faults := g.Check()
		var fields []string
		for _, fault := range faults {
			fields = append(fields, fault.Field)
		}
		if strings.Join(fields, " ") != tc.field || strings.Contains(fmt.Sprint(faults), "not a secret") {
			t.Errorf("%+v: got %v, want errors at %q", tc.hooks, faults, tc.field)
		}
	}
}

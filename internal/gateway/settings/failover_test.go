package settings_test

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettingsCheck_Failover(t *testing.T) {
	for want, m := range map[string]settings.Model{
		"unknown value":             {OnFailing: "refuse", Fallback: "b"},
		"requires a fallback model": {OnWithdrawn: settings.UseFallback},
		"uses the anthropic API":    {OnFailing: settings.UseFallback, Fallback: "b"},
	} {
		g := settings.Default()
		g.Upstreams = []settings.Upstream{{Name: "u", Wire: "openai", BaseURL: "https://u.example"}, {Name: "v", Wire: "anthropic", BaseURL: "https://v.example"}}
		m.Name, m.Upstream = "a", "u"
		g.Models = []settings.Model{m, {Name: "b", Upstream: "v"}}
		if got := fmt.Sprint(g.Check()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

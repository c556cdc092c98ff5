package setup

import (
	"strings"
	"testing"

	"andon/internal/gateway/settings"
)

var makerKeys = []string{"OPENAI_API_KEY", "ANTHROPIC_API_KEY", "GOOGLE_API_KEY"}

func TestAddChatEntries(t *testing.T) {
	for keys, want := range map[string]string{
		"ANTHROPIC_API_KEY":                "",
		"OPENAI_API_KEY GROQ_API_KEY":      "",
		"OPENAI_API_KEY ANTHROPIC_API_KEY": "https://api.anthropic.com/v1",
		"GROQ_API_KEY GOOGLE_API_KEY":      "https://generativelanguage.googleapis.com/v1beta/openai",
	} {
		variables := strings.Fields(keys)
		f := New(Found(nil, environment(variables...)))
		f.AddChatEntries()
		c := load(t, f.String(), variables...)
		if err := c.CheckServe(); err != nil {
			t.Errorf("%s: %v", keys, err)
		}
		got := ""
		for _, u := range c.Gateway.Upstreams[len(variables):] {
			got += u.BaseURL
		}
		if got != want || len(f.ProviderNames()) != len(variables) {
			t.Errorf("%s: the providers %v have Chat Completions at %q, want %q", keys, f.ProviderNames(), got, want)
		}
	}
}

func TestChatEntries_Mistakes(t *testing.T) {
	f := New(Found(nil, environment(makerKeys...)))
	f.AddChatEntries()
	for want, edit := range map[string]func(*settings.Gateway){
		"Set wire: openai":     func(g *settings.Gateway) { g.Upstreams[1].ChatOnly = true },
		"Add chat_only: true":  func(g *settings.Gateway) { g.Upstreams[0].IgnoresSchemas = true },
		"other account routes": func(g *settings.Gateway) { g.Upstreams[3].Account = "pass" },
		"without chat_only": func(g *settings.Gateway) {
			g.Models[0].Versions = []settings.Version{{Version: "earlier", Upstream: "gemini-chat"}}
		},
		"Use claude-sonnet-5-5-chat instead": func(g *settings.Gateway) {
			g.Models[0].Fallback = "claude-sonnet-5-5"
			g.Models[0].OnFailing = settings.UseFallback
		},
	} {
		c := load(t, f.String(), makerKeys...)
		edit(&c.Gateway)
		if err := c.CheckServe(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Package setup writes andon.yaml: for a new installation, and from the configuration of
// LiteLLM.
//
// What it writes passes the checks of package app/config as it is. It holds no secrets: keys
// are the names of environment variables.
package setup

import (
	"slices"

	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
)

// Provider is a provider that Andon knows the address of.
type Provider struct {
	Name      string
	Wire      string
	BaseURL   string
	Variables []string // that hold its key, the usual one first
	Models    []string // to begin with; their names are those of the provider
}

// Providers are the known providers, the most used first. None of their models has a deprecation date in the model
// table of LiteLLM 1.115.1.
var Providers = []Provider{
	{"openai", "openai", "https://api.openai.com", []string{"OPENAI_API_KEY"}, []string{"gpt-5.5", "gpt-5.4-mini"}},
	{"anthropic", "anthropic", "https://api.anthropic.com", []string{"ANTHROPIC_API_KEY"}, []string{"claude-sonnet-5-5", "claude-haiku-5-5"}},
	{"gemini", "gemini", "https://generativelanguage.googleapis.com", []string{"GEMINI_API_KEY", "GOOGLE_API_KEY"}, []string{"gemini-3.8-flash", "gemini-pro-latest"}},
	{"mistral", "openai", "https://api.mistral.ai/v1", []string{"MISTRAL_API_KEY"}, []string{"mistral-large-latest"}},
	{"groq", "openai", "https://api.groq.com/openai/v1", []string{"GROQ_API_KEY"}, []string{"openai/gpt-oss-120b"}},
	{"deepseek", "openai", "https://api.deepseek.com/v1", []string{"DEEPSEEK_API_KEY"}, []string{"deepseek-v4-pro"}},
	{"xai", "openai", "https://api.x.ai/v1", []string{"XAI_API_KEY"}, []string{"grok-4.7"}},
	{"openrouter", "openai", "https://openrouter.ai/api/v1", []string{"OPENROUTER_API_KEY"}, []string{"deepseek/deepseek-v4-pro"}},
	{"together", "openai", "https://api.together.xyz/v1", []string{"TOGETHER_API_KEY", "TOGETHERAI_API_KEY"}, []string{"moonshotai/Kimi-K3"}},
	{"fireworks", "openai", "https://api.fireworks.ai/inference/v1", []string{"FIREWORKS_API_KEY", "FIREWORKS_AI_API_KEY"}, []string{"accounts/fireworks/models/kimi-k3p1-pro"}},
	{"perplexity", "openai", "https://api.perplexity.ai", []string{"PERPLEXITY_API_KEY", "PERPLEXITYAI_API_KEY"}, []string{"sonar"}},
	{"cerebras", "openai", "https://api.cerebras.ai/v1", []string{"CEREBRAS_API_KEY"}, []string{"gpt-oss-120b"}},
}

// Names returns the names of the known providers.
func Names() (names []string) {
	return slicesx.Map(Providers, func(p Provider) string { return p.Name })
}

// Found returns the providers that are named, and those whose keys are in the environment.
// Unknown names are left out.
func Found(named []string, lookup func(string) (string, bool)) (found []Provider) {
	for _, p := range Providers {
		set := slices.IndexFunc(p.Variables, func(name string) bool { v, ok := lookup(name); return ok && v != "" })
		if set < 0 && !slices.Contains(named, p.Name) {
			continue
		}
		p.Variables = []string{p.Variables[max(set, 0)]}
		found = append(found, p)
	}
	return found
}

// upstream returns the provider's entry in gateway.upstreams.
func (p *Provider) upstream() settings.Upstream {
	return settings.Upstream{Name: p.Name, Wire: p.Wire, BaseURL: p.BaseURL, Key: "${" + p.Variables[0] + "}"}
}

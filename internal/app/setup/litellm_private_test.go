package setup

import (
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

func TestFromLiteLLM_LeavesOutPrivateModelsWithoutAddress(t *testing.T) {
	t.Parallel()
	for params, reason := range map[string]string{
		"model: openai/gpt-4-acme-internal":                       "not known as a public model",
		"model: groq/acme_private":                                "not known as a public model",
		"model: mistral/acme-7b":                                  "not known as a public model",
		"model: mistral-7b":                                       "not known as a public model of openai",
		"model: gpt-4o, api_key: os.environ/INTERNAL_GATEWAY_KEY": "the key of another server",
		"model: gpt-4o, api_key: os.environ/GROQ_KEY_2":           "the key of another server",
		`model: gpt-4o, api_bse: "http://gpu:8000/v1"`:            "api_bse looks like a misplaced address",
		`model: gpt-4o, server: "gpu:8000"`:                       "server looks like a misplaced address",
		"model: gpt-4o, api_bse: os.environ/GPU_URL":              "api_bse looks like a misplaced address",
	} {
		if _, _, err := importText(t, oneModel(params), nil); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: want %q, got %v", params, reason, err)
		}
	}
}

func TestFromLiteLLM_NamesPublicHostAndKey(t *testing.T) {
	t.Parallel()
	for params, want := range map[string]string{
		"model: gpt-4o, api_key: os.environ/OPENAI_KEY_2":                     "api.openai.com with the key in OPENAI_KEY_2",
		"model: gpt-4o, api_key: os.environ/INTERNAL_OPENAI_KEY":              "api.openai.com with the key in INTERNAL_OPENAI_KEY",
		`model: "ft:gpt-4o:acme:internal:1", api_key: s3cret`:                 "api.openai.com with the key in OPENAI_API_KEY",
		`model: "mistral/ft:open-mistral-7b:1"`:                               "api.mistral.ai with the key in MISTRAL_API_KEY",
		"model: vercel_ai_gateway/a, api_key: os.environ/AI_GATEWAY_KEY":      "ai-gateway.vercel.sh with the key in AI_GATEWAY_KEY",
		`model: openrouter/a, extra_headers: {Referer: "https://a.example/"}`: "openrouter.ai with the key in OPENROUTER_API_KEY",
	} {
		if notes := mustImport(t, oneModel(params), nil).Notes; !strings.Contains(notes[1], "big goes to "+want) {
			t.Errorf("%s: the notes are %q", params, notes)
		}
	}
}

func TestFromLiteLLM_KeepsPrivatePromptsFromPublicFallbacks(t *testing.T) {
	t.Parallel()
	const models = `model_list:
  - {model_name: priv, litellm_params: {model: hosted_vllm/hr, api_base: "https://gpu-1.acme.example/v1"}}
  - {model_name: near, litellm_params: {model: openai/a, api_base: "https://gpu-2.acme.example/v1"}}
  - {model_name: far, litellm_params: {model: openai/b, api_base: "https://api.globex.example/v1"}}
  - {model_name: unset, litellm_params: {model: openai/c, api_base: os.environ/BASE}}
  - {model_name: pub, litellm_params: {model: gpt-4o}}
  - {model_name: mixed, litellm_params: {model: groq/d}}
  - {model_name: mixed, litellm_params: {model: ollama/e}}
  - {model_name: hosted, litellm_params: {model: groq/hr}}
`
	for _, c := range []struct{ rules, model, fallback, note string }{
		{"{priv: [pub]}", "priv", "", "pub is left out...a stop of priv...add fallback: pub and on_failing: fallback to the model priv"},
		{"{priv: [far, unset, near]}", "priv", "near", "far is left out"},
		{"{pub: [priv]}", "pub", "priv", ""},
		{"{hosted: [pub]}", "hosted", "pub", ""},
		{"{mixed: [pub]}", "mixed-2", "", "a stop of mixed-2"},
		{"{hosted: [pub, priv]}", "priv", "", ""},
		{"{hosted: [priv, pub]}", "priv", "", "a stop of priv"},
	} {
		f := mustImport(t, models+"router_settings: {fallbacks: ["+c.rules+"]}", nil)
		for _, m := range f.Models {
			if m.Name == c.model && m.Fallback != c.fallback {
				t.Errorf("%s: the fallback is %q", c.rules, m.Fallback)
			}
		}
		if !wordstest.Contains(f.String(), c.note) {
			t.Errorf("%s: the notes are %q", c.rules, f.Notes)
		}
	}
}

func TestFromLiteLLM_NamesServers(t *testing.T) {
	t.Parallel()
	f := mustImport(t, `model_list:
  - {model_name: a, litellm_params: {model: openai/a, api_base: "http://gpu:8000/v1"}}
  - {model_name: b, litellm_params: {model: hosted_vllm/b, api_base: "http://gpu:8000/v1"}}
  - {model_name: c, litellm_params: {model: ollama/c, api_base: "http://gpu:9/api"}}
  - {model_name: d, litellm_params: {model: openai/d, api_base: os.environ/BASE, api_key: s3cret}}
`, nil)
	if u := f.Upstreams; u[0].Server != "vllm" || u[1].Server != "ollama" || u[1].BaseURL != "http://gpu:9/v1" || u[2].Server != "" {
		t.Errorf("the upstreams are %+v", u)
	}
	if !strings.Contains(f.String(), "the key for the server whose address is in BASE into") {
		t.Errorf("the notes are %q", f.Notes)
	}
}

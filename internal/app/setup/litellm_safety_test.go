package setup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/words/wordstest"
)

type envVars = map[string]string

func lookupIn(env envVars) func(string) (string, bool) {
	return func(name string) (string, bool) { v, ok := env[name]; return v, ok }
}

// importText imports a configuration. neighbors are the names and contents of further files in its folder.
func importText(t *testing.T, text string, env envVars, neighbors ...string) (*File, []string, error) {
	t.Helper()
	dir := t.TempDir()
	for file := range slices.Chunk(append(neighbors, "config.yaml", text), 2) {
		if err := os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return FromLiteLLM(filepath.Join(dir, "config.yaml"), lookupIn(env))
}

func mustImport(t *testing.T, text string, env envVars, neighbors ...string) *File {
	t.Helper()
	f, _, err := importText(t, text, env, neighbors...)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(f.String(), "s3cret") {
		t.Errorf("the file has a secret:\n%s", f)
	}
	return f
}

func oneModel(params string) string {
	return "model_list:\n  - {model_name: big, litellm_params: {" + params + "}}\n"
}

func TestFromLiteLLM_AddressAndKey(t *testing.T) {
	t.Parallel()
	const own, ownKey = "https://llm.acme.example/v1", "${UPSTREAM_LLM_ACME_EXAMPLE_API_KEY}"
	const base, gpt = `api_base: "` + own + `"`, "model: openai/gpt-4o"
	for name, c := range map[string]struct {
		params, rest    string
		env             envVars
		url, key, model string
	}{
		"public":             {params: gpt, url: "https://api.openai.com", key: "${OPENAI_API_KEY}", model: "gpt-4o"},
		"placeholder":        {params: gpt + ", api_key: EMPTY, " + base, url: own},
		"long placeholder":   {params: gpt + ", api_key: sk-no-key-required, " + base, url: own},
		"key in the file":    {params: gpt + ", api_key: s3cret, " + base, url: own, key: ownKey},
		"no key":             {params: gpt + ", " + base, url: own, key: ownKey},
		"no key, plain HTTP": {params: gpt + `, api_base: "http://gpu:8000/v1"`, url: "http://gpu:8000/v1"},
		"usual variable":     {params: gpt + ", api_key: os.environ/OPENAI_API_KEY, " + base, url: own, key: ownKey},
		"other's variable":   {params: "model: hosted_vllm/a, api_key: os.environ/GROQ_API_KEY, " + base, url: own, key: ownKey},
		"own variable":       {params: gpt + ", api_key: os.environ/ACME, " + base, url: own, key: "${ACME}"},
		"renamed variable": {params: gpt + ", api_key: os.environ/ACME, " + base,
			rest: "environment_variables: {ACME: os.environ/OPENAI_API_KEY}", url: own, key: ownKey},
		"similar host": {params: gpt + `, api_key: os.environ/OPENAI_API_KEY, api_base: "https://api.openai.com.acme.example/v1"`,
			url: "https://api.openai.com.acme.example/v1", key: "${UPSTREAM_API_OPENAI_COM_ACME_EXAMPLE_API_KEY}"},
		"owner's host": {params: gpt + `, api_key: os.environ/GROQ_API_KEY, api_base: "https://api.groq.com/openai/v1"`,
			url: "https://api.groq.com/openai/v1", key: "${GROQ_API_KEY}"},
		"other account": {params: gpt + ", api_key: s3cret", env: envVars{"OPENAI_API_KEY": "another"},
			url: "https://api.openai.com", key: "${OPENAI_API_KEY_2}"},
		"Azure's key elsewhere": {params: "model: azure/a, " + base, url: own, key: ownKey},
		"base_url":              {params: gpt + `, base_url: "` + own + `"`, url: own, key: ownKey},
		"credential": {params: gpt + ", litellm_credential_name: c", url: own, key: ownKey,
			rest: "credential_list: [{credential_name: c, credential_values: {api_key: s3cret, " + base + "}}]"},
		"litellm_settings": {params: gpt, rest: "litellm_settings: {" + base + "}", url: own, key: ownKey},
		"default params": {params: gpt, url: own, key: "${ACME}",
			rest: "router_settings: {default_litellm_params: {api_key: os.environ/ACME, " + base + "}}"},
		"environment_variables": {params: gpt, url: own, key: ownKey, env: envVars{"OPENAI_API_BASE": "https://api.openai.com/v1"},
			rest: `environment_variables: {OPENAI_API_BASE: "` + own + `", OPENAI_API_KEY: s3cret}`},
		"OPENAI_BASE_URL": {params: gpt, env: envVars{"OPENAI_BASE_URL": own, "OPENAI_API_KEY": "s3cret"},
			url: "${OPENAI_BASE_URL}", key: "${UPSTREAM_OPENAI_BASE_URL_API_KEY}"},
		"GROQ_API_BASE": {params: "model: groq/a", env: envVars{"GROQ_API_BASE": own},
			url: "${GROQ_API_BASE}", key: "${UPSTREAM_GROQ_API_BASE_API_KEY}"},
		"unset address": {params: gpt + ", api_base: os.environ/B, api_key: os.environ/OPENAI_API_KEY", url: "${B}", key: "${UPSTREAM_B_API_KEY}"},
		"public address in a variable": {params: gpt + ", api_base: os.environ/B", env: envVars{"B": "https://api.openai.com/v1"},
			url: "https://api.openai.com/v1", key: "${OPENAI_API_KEY}"},
		"model in a variable": {params: "model: os.environ/M, api_key: none, " + base, env: envVars{"M": "openai/a"}, url: own, model: "a"},
		"Ollama":              {params: `model: ollama_chat/a, api_base: "http://gpu:11434/"`, url: "http://gpu:11434/v1"},
		"NVIDIA":              {params: "model: nvidia_nim/acme/a", url: "https://integrate.api.nvidia.com/v1", key: "${NVIDIA_NIM_API_KEY}", model: "acme/a"},
		"Azure prefixes": {params: `model: azure/responses/gpt5_series/prod, api_base: "https://acme.openai.azure.com/"`,
			url: "https://acme.openai.azure.com", key: "${AZURE_API_KEY}", model: "prod"},
		"Azure deployment": {params: `model: azure/a, api_base: "https://acme.openai.azure.com/openai/deployments/prod/chat/completions?api-version=1"`,
			url: "https://acme.openai.azure.com", key: "${AZURE_API_KEY}", model: "prod"},
	} {
		t.Run(name, func(t *testing.T) {
			f := mustImport(t, oneModel(c.params)+c.rest, c.env)
			if u := f.Upstreams[0]; u.BaseURL != c.url || u.Key != c.key || c.model != "" && f.Models[0].UpstreamModel != c.model {
				t.Errorf("the upstream has %q with key %q, and the model is %q", u.BaseURL, u.Key, f.Models[0].UpstreamModel)
			}
		})
	}
}

func TestFromLiteLLM_LeavesOutModelsInDoubt(t *testing.T) {
	t.Parallel()
	const gpt = "model: openai/gpt-4o"
	for text, reason := range map[string]string{
		oneModel("model: openai/big-70b"):                                                                  "not known as a public model",
		oneModel("model: gpt-oss-20b"):                                                                     "not known as a public model",
		oneModel("model: hosted_vllm/a"):                                                                   "HOSTED_VLLM_API_BASE",
		oneModel("model: os.environ/CHAT_MODEL"):                                                           "CHAT_MODEL is not set",
		oneModel("model: mistral/a"):                                                                       ".env file sets an address",
		oneModel(gpt + ", api_key: EMPTY"):                                                                 "placeholder",
		oneModel(gpt + ", api_key: os.environ/GROQ_API_KEY"):                                               "belongs to another provider",
		oneModel(gpt + ", litellm_credential_name: stored"):                                                "stored is not in credential_list",
		oneModel(gpt + `, apibase: "http://a"`):                                                            "apibase looks like a misplaced address",
		oneModel(gpt + `, api_base: ["http://a"]`):                                                         "unclear",
		oneModel(gpt + `, api_base: "http://a", base_url: "http://b"`):                                     "unclear",
		oneModel(gpt + `, api_base: "http://user:s3cret@a"`):                                               "credentials",
		oneModel(gpt + `, api_base: "http://a/v1?key=s3cret"`):                                             "a query",
		oneModel(gpt + `, api_base: "http://a/${OPENAI_API_KEY}"`):                                         "a $",
		oneModel(gpt + `, api_base: s3cret`):                                                               "base URL",
		oneModel(gpt + ", mock_response: hello"):                                                           "mock_response",
		oneModel(gpt) + "litellm_settings: {use_litellm_proxy: true}":                                      "use_litellm_proxy",
		oneModel(gpt) + "general_settings: {key_management_system: aws_secret_manager}":                    "secret manager",
		oneModel(gpt) + "router_settings: {model_group_alias: {big: {model: private}}}":                    "another model",
		oneModel("model: claude-sonnet-5") + `litellm_settings: {api_base: "http://127.0.0.1"}`:            "unclear",
		oneModel(gpt+", order: 2") + "  - {model_name: big, litellm_params: {model: bedrock/a, order: 1}}": "only a backup",
	} {
		_, _, err := importText(t, text, nil, ".env", "export MISTRAL_API_BASE=http://127.0.0.1\nOPENAI_API_BASE=\n")
		if err == nil || !strings.Contains(err.Error(), reason) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s\nwant %q, got %v", text, reason, err)
		}
	}
}

func TestFromLiteLLM_IncludesAndMergeKeys(t *testing.T) {
	t.Parallel()
	f := mustImport(t, `include: [more.yaml]
x-first: &first {api_base: "http://first/v1", model: openai/overridden}
x-second: &second
  api_base: http://second/v1
  stream_timeout: 45
model_list:
  - model_name: a
    litellm_params:
      model: openai/gpt-4o
      <<: [*first, *second]
`, nil, "more.yaml", "include: [config.yaml]\n"+oneModel("model: gpt-4o, timeout: 6000")+`litellm_settings: {api_base: "http://third/v1"}`)
	first, third := f.Upstreams[0], f.Upstreams[1]
	if len(f.Models) != 2 || f.Models[0].UpstreamModel != "gpt-4o" || first.BaseURL != "http://first/v1" || third.BaseURL != "http://third/v1" {
		t.Errorf("got %+v and %+v", f.Models, f.Upstreams)
	}
	if first.AnswerWithin != 45*time.Second || third.AnswerWithin != time.Hour {
		t.Errorf("answer_within is %v and %v", first.AnswerWithin, third.AnswerWithin)
	}
}

func TestFromLiteLLM_KeepsKeysAndNamesApart(t *testing.T) {
	t.Parallel()
	f := mustImport(t, `model_list:
  - {model_name: a, litellm_params: {model: gpt-4o, api_key: s3cret-1}}
  - {model_name: a, litellm_params: {model: gpt-4o, api_key: s3cret-2}}
  - {model_name: b, litellm_params: {model: gpt-4.1}}
  - {model_name: a-2, litellm_params: {model: hosted_vllm/private, api_base: "http://127.0.0.1:8080/v1"}}
`, nil)
	var keys []string
	for _, u := range f.Upstreams {
		keys = append(keys, u.Key)
	}
	if want := []string{"${OPENAI_API_KEY_2}", "${OPENAI_API_KEY_3}", "${OPENAI_API_KEY}", ""}; !slices.Equal(keys, want) {
		t.Errorf("the keys are %q", keys)
	}
	if m := (&settings.Gateway{Models: f.Models}).Model("a-2"); m.UpstreamModel != "private" {
		t.Errorf("a-2 is %+v", m)
	}
	if f.GatewayPort() == 8080 {
		t.Error("the gateway would be its own upstream")
	}
}

func TestFromLiteLLM_NotesListLostProtectionsFirst(t *testing.T) {
	t.Parallel()
	f := mustImport(t, `litellm_settings:
  json_logs: true
  callbacks: [langfuse, presidio, custom_logging.checker]
  "odd\rdata: /tmp": s3cret
  fallbacks: [{a: [b]}]
model_list:
  - {model_name: a, litellm_params: {model: gpt-4o, tpm: 9, timeout: os.environ/WAIT}, model_info: {access_groups: [staff]}}
  - {model_name: b, litellm_params: {model: gpt-4.1, extra_headers: {X-Key: s3cret}}}
  - {model_name: c, litellm_params: {model: bedrock/c}}
guardrails: [{guardrail_name: g, litellm_params: {api_key: s3cret}}]
general_settings: {allowed_ips: [192.0.2.1], max_budget: 5, database_url: "postgres://u:s3cret@db"}
`, nil)
	want := [][]string{
		{"presidio", "custom_logging.checker", "tpm", "access_groups", "guardrails", "allowed_ips", "max_budget", "database_url"},
		{"a goes to api.openai.com with the key in OPENAI_API_KEY", "b goes to api.openai.com"},
		{"c is left out"},
		{"requests move when a provider fails", "WAIT is not set", "extra_headers"},
		{"json_logs", "langfuse"},
	}
	if len(f.Notes) != 1+len(want) || !strings.HasPrefix(f.Notes[1], topicHeadings[lostProtection]) {
		t.Fatalf("the notes are %q", f.Notes)
	}
	for i, phrases := range want {
		for _, phrase := range phrases {
			if !wordstest.Contains(f.Notes[1+i], phrase) {
				t.Errorf("%q is not in\n%s", phrase, f.Notes[1+i])
			}
		}
	}
	load(t, f.String(), "OPENAI_API_KEY")
}

func TestImport_KeepsOrNamesRulesAboutPrivacy(t *testing.T) {
	t.Parallel()
	f := mustImport(t, `
model_list:
  - {model_name: private, litellm_params: {model: openrouter/z-ai/glm-5.3, extra_body: {provider: {zdr: true}}}}
  - {model_name: us, litellm_params: {model: anthropic/claude-sonnet-5, api_base: "http://claude:8000", inference_geo: us}}
  - {model_name: anywhere, litellm_params: {model: anthropic/claude-haiku-5, api_base: "http://claude:8000"}}
`, nil)
	notes := f.Notes
	if lost := notes[1]; !strings.HasPrefix(lost, "LOST PROTECTIONS") || !strings.Contains(lost, "extra_body") || strings.Contains(strings.Join(notes, ""), "inference_geo") {
		t.Errorf("the notes are %q", notes)
	}
	geos := map[string]string{}
	for _, u := range f.Upstreams {
		geos[u.Name] = u.InferenceGeo
	}
	if geos[f.Models[1].Upstream] != "us" || geos[f.Models[2].Upstream] != "" {
		t.Errorf("the upstreams have the geographies %v", geos)
	}
}

package setup

import (
	"strings"
	"testing"

	"andon/internal/lib/yamlfile"
)

// FuzzFromLiteLLM checks that an imported configuration is YAML with one entry for each model and upstream, and that
// neither the new file nor an error shows the key of a provider.
func FuzzFromLiteLLM(f *testing.F) {
	const secret = "s3cret-of-the-environment"
	f.Add(proxyConfig)
	f.Add(oneModel(`model: "openai/a\nb: c", api_key: "${OPENAI_API_KEY}", api_base: "http://localhost:8000/v1"`))
	f.Add("defaults: &d {model: vertex_ai/gemini-x, vertex_project: acme, vertex_location: global}\nenvironment_variables: {A: os.environ/B}\n" +
		"model_list: [{model_name: a, litellm_params: {<<: *d, order: 2}}, {model_name: a, litellm_params: *d}]")
	f.Fuzz(func(t *testing.T, text string) {
		if tree, _ := yamlfile.ReadTree("config.yaml", []byte(text), maxImportBytes); tree.Get("include") != nil {
			return // It could name any file of this machine.
		}
		file, _, err := importText(t, text, envVars{"OPENAI_API_KEY": secret})
		// A configuration may put the variable anywhere, for example into a model's name.
		mustHide := !strings.Contains(strings.ReplaceAll(text, `api_key: "${OPENAI_API_KEY}"`, ""), "OPENAI_API_KEY")
		if err != nil {
			if mustHide && strings.Contains(err.Error(), secret) {
				t.Fatalf("the error shows the key: %v", err)
			}
			return
		}
		written := file.String()
		tree, err := yamlfile.ReadTree("andon.yaml", []byte(written), maxImportBytes)
		if err != nil || mustHide && strings.Contains(written, secret) ||
			len(tree.Get("gateway", "models").Children()) != len(file.Models) || len(tree.Get("gateway", "upstreams").Children()) != len(file.Upstreams) {
			t.Fatalf("%q became (%v):\n%s", text, err, written)
		}
	})
}

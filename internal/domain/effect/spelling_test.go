package effect

import "testing"

func TestSpell(t *testing.T) {
	t.Parallel()
	models := [][]string{
		{"Llama-3.3-70B-Instruct", "us.meta.llama3-3-70b-instruct-v1:0", "meta-llama/llama-3.3-70b-instruct:free",
			"meta/llama-3.3-70b-instruct-maas", "Meta-Llama-3.3-70B-Instruct-FP8", "accounts/fireworks/models/llama-v3p3-70b-instruct"},
		{"claude-x-4-5", "anthropic/claude-x-4.5", "claude-x-4-5@20260101"},
		{"claude-x-4", "claude-x-4-0"},
		{"gpt-oss-120b", "openai/gpt-oss-120b", "gpt-oss:120b", "openai.gpt-oss-120b-1:0"},
		{"embed-v4.0", "cohere.embed-v4:0"},
		{"nova-pro-v1", "amazon.nova-pro-v1:0"},
		{"deepseek-v3.2", "deepseek-ai/DeepSeek-V3.2", "accounts/fireworks/models/deepseek-v3p2"},
		{"qwen3-1.7b"}, {"qwen3.1-7b"}, {"command-r"}, {"command-r+"}, {"deepseek-v3"},
	}
	seen := map[string]string{}
	for _, names := range models {
		want := Spell(names[0]).Model
		if other, isTaken := seen[want]; isTaken || want == "" {
			t.Errorf("%s is spelled %q, like %s", names[0], want, other)
		}
		seen[want] = names[0]
		for _, name := range names[1:] {
			if got := Spell(name).Model; got != want {
				t.Errorf("%s is spelled %q, want %q", name, got, want)
			}
		}
	}
}

package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPricesFile_WarnsIfAnOwnPriceLosesRates(t *testing.T) {
	const table = `{"m": {"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05, "input_cost_per_token_above_200k_tokens": 4e-06,
		"input_cost_per_token_flex": 1e-06, "input_cost_per_token_priority": 6e-06, "output_cost_per_token_priority": 3e-05}}`
	const file = `
gateway:
  prices_file: %q
  upstreams: [{name: a, wire: openai, base_url: "https://a.example"}]
  models:
    - {name: %s, upstream: a, price: {%s}}
`
	path := filepath.Join(t.TempDir(), "prices.json")
	if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	const plain = "input_per_m: 2, output_per_m: 10, "
	for _, c := range []struct{ model, price, warning string }{
		{"m", `per_file_search: 0.0025, audio_input_per_m: 32, multipliers: {us: 1.1}`, ""},
		{"m", plain, "rates for prompts above 200000 tokens and the service tier priority."},
		{"m", plain + `multipliers: {priority: 2}, tiers: [{above_tokens: 200000, input_per_m: 3, output_per_m: 10}]`, ""},
		{"m", `input_per_m: 0, output_per_m: 0`, ""},
		{"other", plain, ""},
		{"other", `per_image: 0.04`, ""},
		{"other", `per_file_search: 0.0025`, "spend limits will refuse other"},
	} {
		config := Default()
		err := decode(config, "andon.yaml", fmt.Appendf(nil, file, path, c.model, c.price), func(string) (string, bool) { return "", false })
		if err = errors.Join(err, config.Check()); err != nil {
			t.Fatalf("%s: %v", c.price, err)
		}
		warnings := errors.Join(config.Warnings()...)
		if (warnings == nil) != (c.warning == "") || warnings != nil && !strings.Contains(warnings.Error(), c.warning) {
			t.Errorf("%s: the warnings are %v, want %q", c.price, warnings, c.warning)
		}
	}
}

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

func TestPricesFile_WarnsOnceOfUnknownKeysInUse(t *testing.T) {
	entry := func(name, provider, key string) string {
		return fmt.Sprintf(`%q: {"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05, "litellm_provider": %q, %q: 2}`, name, provider, key)
	}
	entries := []string{entry("a", "acme", "moon_fee"), entry("b", "acme", "moon_fee"), entry("b-2026-01-01", "acme", "old_fee"),
		entry("own", "acme", "own_fee"), entry("unused", "acme", "unused_fee"), entry("foreign", "globex", "foreign_fee")}
	path := filepath.Join(t.TempDir(), "prices.json")
	if err := os.WriteFile(path, []byte("{"+strings.Join(entries, ",")+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	const file = `
gateway:
  prices_file: %q
  unknown_models: %s
  upstreams: [{name: u, wire: openai, base_url: "https://a.example"}]
  models: [{name: a, upstream: u}, {name: b, upstream: u}, {name: own, upstream: u, price: {input_per_m: 1, output_per_m: 1}}]
`
	for unknownModels, want := range map[string]string{
		"refuse": `: "moon_fee" and "old_fee".`,
		"a":      `: "moon_fee", "old_fee", "own_fee" and "unused_fee".`,
	} {
		config := Default()
		err := decode(config, "andon.yaml", fmt.Appendf(nil, file, path, unknownModels), func(string) (string, bool) { return "", false })
		if err = errors.Join(err, config.Check()); err != nil {
			t.Fatal(err)
		}
		if warnings := config.Warnings(); len(warnings) != 1 || !strings.Contains(warnings[0].Error(), want) {
			t.Errorf("unknown_models: %s: the warnings are %v, want one with %s", unknownModels, warnings, want)
		}
	}
}

func TestPricesFile_WarnsOnceOfAllModelsWithoutAPrice(t *testing.T) {
	const table = `{"m": {"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05}, "c": {"input_cost_per_token": -1, "output_cost_per_token": 1e-05}}`
	path := filepath.Join(t.TempDir(), "prices.json")
	if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	const file = `
gateway:
  prices_file: %q
  upstreams: [{name: u, wire: openai, base_url: "https://a.example"}]
  models: [{name: a, upstream: u}, {name: m, upstream: u}, {name: b, upstream: u}, {name: c, upstream: u}]
`
	config := Default()
	err := decode(config, "andon.yaml", fmt.Appendf(nil, file, path), func(string) (string, bool) { return "", false })
	if err = errors.Join(err, config.Check()); err != nil {
		t.Fatal(err)
	}
	warnings := config.Warnings()
	if len(warnings) != 1 || !strings.Contains(warnings[0].Error(), "refuse a, b and c,") || !strings.Contains(warnings[0].Error(), `"c" cannot be used`) {
		t.Errorf("the warnings are %v", warnings)
	}
}

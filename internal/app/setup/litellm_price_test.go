package setup

import (
	"strconv"
	"strings"
	"testing"

	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
)

func TestImport_ConvertsEveryRate(t *testing.T) {
	t.Parallel()
	const (
		rates   = "input_cost_per_token: 0.000002, output_cost_per_token: 1.2e-05"
		written = "input_per_m: 2, output_per_m: 12"
	)
	for _, tc := range []struct{ model, info, price, note string }{
		{"m", rates + ", cache_read_input_token_cost: 0.0000002", written + ", cached_per_m: 0.2", ""},
		{"m", rates + ", cache_creation_input_token_cost: 0.0000025, cache_creation_input_token_cost_above_1hr: 0.000004",
			written + ", cache_write_per_m: 2.5, cache_write_1h_per_m: 4", ""},
		{"m", rates + ", input_cost_per_token_above_200k_tokens: 0.000004, output_cost_per_token_above_200k_tokens: 0.000018",
			written + ", tiers: [{above_tokens: 200000, input_per_m: 4, output_per_m: 18}]", ""},
		{"m", rates + ", input_cost_per_token_priority: 0.000004, output_cost_per_token_priority: 0.000024",
			written + ", tiers: [{name: priority, input_per_m: 4, output_per_m: 24}]", ""},
		{"m", rates + ", output_cost_per_image_token: 0.00012", written + ", image_output_per_m: 120", ""},
		{"m", rates + ", input_cost_per_audio_token: 0.000032, output_cost_per_audio_token: 0.000064",
			written + ", audio_input_per_m: 32, audio_output_per_m: 64", ""},
		{"m", rates + ", provider_specific_entry: {us: 1.1}, search_context_cost_per_query: {search_context_size_low: 0.01}",
			written + ", per_search: 0.01, multipliers: {us: 1.1}", ""},
		{"m", "input_cost_per_token: 0, output_cost_per_token: 0", "input_per_m: 0, output_per_m: 0", ""},
		{"text-embedding-e", "input_cost_per_token: 0.00000002", "input_per_m: 0.02, output_per_m: 0", ""},
		{"m", "mode: embedding, input_cost_per_token: 0.00000002", "input_per_m: 0.02, output_per_m: 0", ""},
		{"m", "input_cost_per_token: 0.000002", "", `gets no price, because "output_cost_per_token" is missing`},
		{"m", "input_cost_per_second: 0.0001", "", `gets no price, because "input_cost_per_second" is a kind of price`},
		{"m", rates + ", citation_cost_per_token: 0.000002", written, `incomplete, because "citation_cost_per_token"`},
		{"m", rates + ", input_cost_per_token_priority: 0.000004", written, `incomplete, because "input_cost_per_token_priority"`},
	} {
		f, _, err := importText(t, "model_list:\n  - model_name: m\n    litellm_params: {model: openai/"+tc.model+
			", api_base: \"http://127.0.0.1:8001/v1\", api_key: none}\n    model_info: {"+tc.info+"}\n", nil)
		if err != nil {
			t.Fatal(err)
		}
		text, notes := f.String(), strings.Join(f.Notes, "\n")
		c := load(t, text)
		if err := c.CheckServe(); err != nil {
			t.Errorf("%s: %v", tc.info, err)
		}
		price := c.Gateway.Models[0].Price
		if price.IsZero() != (tc.price == "") || tc.price != "" && !strings.Contains(text, "price: {"+tc.price+"}}") {
			t.Errorf("%s became %+v, want %s", tc.info, price, tc.price)
		}
		if !strings.Contains(notes, tc.note) || tc.note == "" && strings.Contains(notes, "cost") {
			t.Errorf("%s has the notes:\n%s", tc.info, notes)
		}
	}
}

// The import and the prices file must agree on which provider an address belongs to.
func TestPricesFile_KnowsTheProvidersOfTheImport(t *testing.T) {
	t.Parallel()
	var entries []string
	var upstreams []settings.Upstream
	for i, p := range liteLLMProviders {
		entries = append(entries, `"`+p.prefix+`/m": {"input_cost_per_token": 1e-06, "output_cost_per_token": 1e-06}`)
		upstreams = append(upstreams, settings.Upstream{Name: strconv.Itoa(i), Wire: "openai", BaseURL: p.baseURL})
	}
	table, err := pricetable.Parse([]byte("{"+strings.Join(entries, ",")+"}"), upstreams)
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range liteLLMProviders {
		if price := table.Find(strconv.Itoa(i), "m"); p.baseURL != "" && (price == nil || price.FileEntry != p.prefix+"/m") {
			t.Errorf("%s gets the price %+v, and not that of %s", p.baseURL, price, p.prefix)
		}
	}
}

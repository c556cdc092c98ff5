package pricetable

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/order"
)

const ordinary = `"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05`

func parseTable(t *testing.T, entries string, upstreams ...settings.Upstream) *Table {
	t.Helper()
	table, err := Parse([]byte(`{"ordinary": {`+ordinary+`}, `+entries+`}`), upstreams)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestFind_PrefersTheProvidersEntry(t *testing.T) {
	t.Parallel()
	var entries []string
	for key := range strings.FieldsSeq(`m groq/m together_ai/m xai/m mistral/m codestral/m azure/m openai/m gemini/m vertex_ai/m anthropic/only
		bedrock/eu-west-2/acme.m acme.m ft:m vertex_ai/acme/large`) {
		entries = append(entries, `"`+key+`": {`+ordinary+`}`)
	}
	entries = append(entries, `"groq/ordinary": {"input_cost_per_token": 0, "output_cost_per_token": 0}`)
	const local = "http://127.0.0.1:8000"
	for _, tc := range []struct{ upstream, wire, url, model, want string }{
		{"u", "openai", "https://api.groq.com/openai/v1", "m", "groq/m"},
		{"gemini", "openai", "https://api.together.xyz/v1", "m", "together_ai/m"},
		{"u", "openai", "https://api.x.ai/v1", "m", "xai/m"},
		{"u", "openai", "https://codestral.mistral.ai/v1", "m", "codestral/m"},
		{"u", "openai", "https://acme.openai.azure.com", "m", "azure/m"},
		{"u", "openai", "https://generativelanguage.googleapis.com/v1beta/openai", "models/m", "gemini/m"},
		{"groq-compatible", "openai", local, "m", "groq/m"},
		{"groq", "openai", local, "ordinary", ""},
		{"u", "gemini", local, "m", "gemini/m"},
		{"u", "anthropic", local, "m", "m"},
		{"u", "all", local, "only", "anthropic/only"},
		{"u", "openai", local, "only", ""},
		{"u", "openai", local, "ft:m:acme::1", "ft:m"},
		{"u", "openai", local, "ft:ordinary:acme::1", ""},
		{"u", "vertex", local, "publishers/google/models/m", "vertex_ai/m"},
		{"u", "vertex", local, "acme/large", "vertex_ai/acme/large"},
		{"u", "bedrock", "https://bedrock-runtime.eu-west-2.amazonaws.com", "acme.m", "bedrock/eu-west-2/acme.m"},
		{"u", "bedrock", "https://bedrock-runtime.us-east-1.amazonaws.com", "arn:aws:bedrock:us-east-1::foundation-model/acme.m", "acme.m"},
	} {
		table := parseTable(t, strings.Join(entries, ","), settings.Upstream{Name: tc.upstream, Wire: tc.wire, BaseURL: tc.url})
		got := ""
		if price := table.Find(tc.upstream, tc.model); price != nil {
			got = price.FileEntry
		}
		if got != tc.want {
			t.Errorf("%+v: got the entry %q", tc, got)
		}
	}
}

func TestFind_AddsTheSurchargeOfTheUpstreamsRegion(t *testing.T) {
	t.Parallel()
	table := parseTable(t, `"m": {`+ordinary+`, "regional_processing_uplift_multiplier_eu": 1.1, "regional_endpoint_uplift_multiplier": 1.5,
		"fedramp_uplift_multiplier": 1.2}`,
		settings.Upstream{Name: "e", Wire: "openai", BaseURL: "https://gov.api.openai.com"},
		settings.Upstream{Name: "a", Wire: "openai", BaseURL: "https://api.openai.com"},
		settings.Upstream{Name: "b", Wire: "openai", BaseURL: "https://eu.api.openai.com"},
		settings.Upstream{Name: "c", Wire: "vertex", Location: "global"},
		settings.Upstream{Name: "d", Wire: "vertex", Location: "europe-west4"})
	for upstream, want := range map[string]float64{"a": 2, "b": 2.2, "c": 2, "d": 3, "e": 2.4} {
		if got := table.Find(upstream, "m").InputPerM; got != want {
			t.Errorf("upstream %s charges %v, want %v", upstream, got, want)
		}
	}
}

func TestFind_DoesNotAllocate(t *testing.T) {
	table := parseTable(t, `"other": 1`)
	if n := testx.AllocsPerRun(t, 10, func() { table.Find("", "ordinary-2026-01-01-with-a-name-of-more-than-32-bytes") }); n > 0 {
		t.Errorf("a lookup allocates %v times", n)
	}
}

func TestParse_GivesNoPriceInDoubt(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ key, entry, reason string }{
		{"sample_spec", `{` + ordinary + `}`, "has no price for"},
		{"m", `[1, 2]`, "has no price for"},
		{"m", `"text"`, "has no price for"},
		{"m", `null`, "has no price for"},
		{"m", `{"rules": [{"pattern": "x"}]}`, "has no price for"},
		{"m", `{"input_cost_per_token": 0, "output_cost_per_token": 0.0}`, "its price is zero"},
		{"m", `{"mode": "chat", "input_cost_per_token": 1e-07, "output_cost_per_token": 0}`, `"output_cost_per_token" is missing or zero`},
		{"m", `{"mode": "chat", "output_cost_per_token": 1e-07}`, `"input_cost_per_token" is missing or zero`},
		{"m", `{"input_cost_per_token": -1e-06, "output_cost_per_token": 1e-06}`, "not a plausible amount"},
		{"m", `{"input_cost_per_token": 2.5, "output_cost_per_token": 10}`, "not a plausible amount"},
		{"m", `{` + ordinary + `, "cache_read_input_token_cost": "cheap"}`, "not a plausible amount"},
		{"m", `{` + ordinary + `, "cache_read_input_token_cost": {"a": 1}}`, "not a plausible amount"},
		{"m", `{` + ordinary + `, "citation_cost_per_token": 2e-06}`, `"citation_cost_per_token" is a kind of price`},
		{"m", `{` + ordinary + `, "input_cost_per_request": 0.005}`, "cannot count"},
		{"m", `{"tiered_pricing": [{"max_results_range": [0, 5]}]}`, "cannot count"},
		{"m", `{"alias_of": "m"}`, "has no price for"},
		{"m", `{"mode": "audio_speech", "input_cost_per_character": 1e-05}`, "cannot count"},
	} {
		table := parseTable(t, `"`+tc.key+`": `+tc.entry)
		if price, reason := table.Find("", tc.key), table.ExplainMissing("", tc.key); price != nil || !strings.Contains(reason, tc.reason) {
			t.Errorf("%s has the price %+v, and the reason is: %s", tc.entry, price, reason)
		}
	}
}

func TestParse_ConvertsEveryRate(t *testing.T) {
	t.Parallel()
	const million = 1_000_000
	use := func(input, output int64, b order.Breakdown) order.Consumption {
		return order.Consumption{Input: input, Output: output, Breakdown: b}
	}
	plain := use(million, million, order.Breakdown{})
	const tiered = ordinary + `, "input_cost_per_token_above_272k_tokens": 4e-06, "output_cost_per_token_above_272k_tokens": 1.5e-05,
		"input_cost_per_token_turbo": 6e-06, "output_cost_per_token_turbo": 3e-05, "output_cost_per_reasoning_token": 1e-05,
		"input_cost_per_token_above_272k_tokens_turbo": 7e-06, "input_cost_per_token_batches": 1e-06, "output_cost_per_token_batches": 5e-06`
	const search = `, "search_context_cost_per_query": {"search_context_size_low": 1, "search_context_size_high": 2}`
	for name, tc := range map[string]struct {
		fields string
		usage  order.Consumption
		want   float64
	}{
		"numbers as texts":    {`"input_cost_per_token": "2e-06", "output_cost_per_token": "0.00001", "cache_read_input_token_cost": null`, plain, 12},
		"harmless keys":       {ordinary + `, "new_cost": 0, "pricing_source": "a page", "off_peak_pricing": {"input_cost_per_token": 1e-06}`, plain, 12},
		"a restated price":    {ordinary + `, "input_cost_per_character": 5e-07, "input_cost_per_token_flex": 1e-06`, plain, 12},
		"an embedding":        {`"mode": "embedding", "input_cost_per_token": 2e-08, "output_cost_per_token": 0`, plain, 0.02},
		"a cache read":        {ordinary + `, "cache_read_input_token_cost": 2e-07`, order.Consumption{Input: million, Cached: million}, 0.2},
		"a cache read of 0":   {ordinary + `, "cache_read_input_token_cost": 0`, order.Consumption{Input: million, Cached: million}, 2},
		"at the threshold":    {tiered, use(272_000, million, order.Breakdown{}), 10.544},
		"a long prompt":       {tiered, plain, 19},
		"a new tier":          {tiered, use(1000, million, order.Breakdown{Tier: "turbo", Reasoning: million}), 30.006},
		"a tier's long rates": {tiered, use(million, million, order.Breakdown{Tier: "turbo"}), 7 + 45},
		"a batch":             {tiered, use(1000, million, order.Breakdown{Tier: order.TierBatch}), 5.001},
		"half a discount":     {ordinary + `, "input_cost_per_token_flex": 1e-06`, use(million, million, order.Breakdown{Tier: order.TierFlex}), 11},
		"ranges": {`"tiered_pricing": [{` + ordinary + `, "range": [0, 32000.0]},
			{"input_cost_per_token": 3e-06, "output_cost_per_token": 2e-05, "range": [32000.0, 128000]}]`, plain, 23},
		"multipliers": {ordinary + `, "provider_specific_entry": {"fast": 2, "us": 1.1, "free_input_images": 5}`,
			use(million, million, order.Breakdown{Tier: order.TierFast, Region: "us"}), 26.4},
		"audio at the text rate": {ordinary + `, "supports_audio_input": true`, use(million, 0, order.Breakdown{AudioInput: million}), 2},
		"only image output":      {`"mode": "image_generation", "input_cost_per_token": 5e-06, "output_cost_per_image_token": 4e-05`, plain, 45},
		"images by the piece": {`"mode": "image_generation", "output_cost_per_image": 0.04`,
			order.Consumption{Tokenless: true, Images: 10}, 0.4},
		"the largest image": {`"mode": "image_generation", "output_cost_per_image": 0.04, "output_cost_per_image_0.5K": 0.02, "output_cost_per_image_4K": 0.1`,
			order.Consumption{Tokenless: true, Images: 10}, 1},
		"a cache for 12 hours": {ordinary + `, "cache_creation_input_token_cost_above_12hr": 5e-06`,
			order.Consumption{Input: million, CacheWrite: million, CacheWrite1h: million}, 5},
		"a scheduled change": {ordinary + `, "scheduled_pricing": [{"effective_at": "2099-01-01T00:00:00Z",
			"input_cost_per_token": 3e-06, "output_cost_per_token": 1e-06}]`, plain, 13},
		"an alias":          {`"alias_of": "ordinary"`, plain, 12},
		"discount factor":   {ordinary + `, "background_completion_window_discount_multiplier_2h": 0.7`, plain, 12},
		"decisions":         {ordinary + `, "input_cost_per_token_decisions": 2e-06, "cache_read_input_token_cost": 2e-07, "cache_read_input_token_cost_decisions": 1e-07`, plain, 12},
		"searches":          {ordinary + search, use(0, 0, order.Breakdown{Searches: 3}), 6},
		"a grounded prompt": {ordinary + search + `, "litellm_provider": "gemini"`, use(0, 0, order.Breakdown{Searches: 3}), 2},
		"Gemini's queries": {ordinary + search + `, "litellm_provider": "gemini", "web_search_billing_unit": "per_query"`,
			use(0, 0, order.Breakdown{Searches: 3}), 6},
	} {
		table := parseTable(t, `"m": {`+tc.fields+`}`)
		price := table.Find("", "m")
		if price == nil {
			t.Errorf("%s: %s", name, table.ExplainMissing("", "m"))
			continue
		}
		if keys, _ := table.ListUnknownKeys([]string{"m"}, false); len(keys) > 0 {
			t.Errorf("%s has the unknown keys %q", name, keys)
		}
		got, _ := price.Charge(tc.usage)
		if unpriced := price.FindUnpriced(tc.usage); math.Abs(got-tc.want) > 1e-9 || len(unpriced) > 0 {
			t.Errorf("%s costs $%v, want $%v; unpriced: %v", name, got, tc.want, unpriced)
		}
	}
}

func TestRead_NamesWhatIsWrongWithAFile(t *testing.T) {
	t.Parallel()
	const valid = `{"m": {"mode": "embedding"}, "m": {` + ordinary + `}}`
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(valid)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	file := filepath.Join(t.TempDir(), "prices.json")
	if _, err := Read(file, nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	for text, want := range map[string]string{
		valid:                         "",
		"\ufeff" + valid + "\r\n":     "",
		string(wide):                  "",
		" \n":                         "the file is empty",
		"\n<!DOCTYPE html><html>":     "a web page",
		`{"m": {"input_cost_per_toke`: "line 1: the text ends before",
		"404: Not Found":              "not valid JSON",
		"[{" + ordinary + "}]":        "not a JSON object",
		"null":                        "no model with a usable price",
		`{"message": "rate limited"}`: "no model with a usable price",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		table, err := Read(file, nil)
		if want == "" && table.Find("", "m") == nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	if err := os.Truncate(file, MaxFileSize+1); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(file, nil); err == nil || !strings.Contains(err.Error(), "limit of 32 MiB") {
		t.Errorf("a large file: %v", err)
	}
}

// FuzzParse checks that a price from a table is finite, and never free.
func FuzzParse(f *testing.F) {
	f.Add(ordinary + `, "input_cost_per_audio_token_above_200k_tokens_flex": 1e-06, "input_cost_per_token_flex": 1e-06, "output_cost_per_token_flex": 1e-06`)
	f.Add(`"tiered_pricing": [{` + ordinary + `, "range": [0, 1]}], "provider_specific_entry": {"us": 1.1}`)
	f.Fuzz(func(t *testing.T, fields string) {
		table, _ := Parse([]byte(`{"m": {`+fields+`}}`), nil)
		price := table.Find("", "m")
		if price == nil {
			return
		}
		if highest := price.HighestPerM(); price.IsFree() || math.IsNaN(highest) || math.IsInf(highest, 0) {
			t.Errorf("the table has the price %+v", price)
		}
	})
}

package pricetable

import (
	"testing"

	"andon/order"
)

func TestParse_SharesToolFeesWithinAProvider(t *testing.T) {
	t.Parallel()
	chat := func(name, provider, more string) string {
		return `"` + name + `": {` + ordinary + `, "mode": "chat", "litellm_provider": "` + provider + `"` + more + `},`
	}
	const search = `, "search_context_cost_per_query": `
	table := parseTable(t, chat("gpt", "openai", "")+chat("gpt-new", "openai", search+"0.01")+chat("gpt-old", "openai", search+"0.025")+
		chat("haiku", "anthropic", "")+chat("opus", "anthropic", search+"0.02")+chat("grok", "xai", "")+
		chat("plain", "perplexity", "")+chat("sonar", "perplexity", search+"0.005")+`
		"openai/container": {"litellm_provider": "openai", "mode": "chat", "code_interpreter_cost_per_session": 0.03},
		"low/1024-x-1024/gpt-image-1": {"litellm_provider": "openai", "mode": "image_generation", "input_cost_per_image": 0.011},
		"high/1024-x-1536/gpt-image-1": {"litellm_provider": "openai", "mode": "image_generation", "input_cost_per_image": 0.3}`)
	const unpriced = -1
	for _, tc := range []struct {
		model string
		calls order.Breakdown
		want  float64
	}{
		{"gpt", order.Breakdown{Containers: 1}, 0.03},
		{"gpt", order.Breakdown{FileSearches: 1}, 0.0025},
		{"gpt", order.Breakdown{Images: 1}, 0.3},
		{"gpt", order.Breakdown{Searches: 1}, 0.025},
		{"gpt-new", order.Breakdown{Searches: 1}, 0.01},
		{"haiku", order.Breakdown{Searches: 1}, 0.02},
		{"haiku", order.Breakdown{Containers: 1}, unpriced},
		{"grok", order.Breakdown{Searches: 1}, 0.005},
		{"plain", order.Breakdown{Searches: 1}, unpriced},
	} {
		price, usage := table.Find("", tc.model), order.Consumption{Breakdown: tc.calls}
		got, _ := price.Charge(usage)
		if len(price.FindUnpriced(usage)) > 0 {
			got = unpriced
		}
		if got != tc.want {
			t.Errorf("%s with %+v costs $%v, want $%v", tc.model, tc.calls, got, tc.want)
		}
	}
}

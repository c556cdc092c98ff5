package wires

import (
	"net/http"
	"reflect"
	"testing"

	"andon/correction"
	"andon/internal/lib/testx"
	"andon/internal/wire"
	"andon/order"
)

func keepTotals(u wire.Usage) wire.Usage {
	return wire.Usage{Input: u.Input, Output: u.Output, Cached: u.Cached, CacheWrite: u.CacheWrite, Tools: u.Tools}
}

const (
	chatPath         = "/v1/chat/completions"
	responsesPath    = "/v1/responses"
	messagesPath     = "/v1/messages"
	geminiPath       = "/v1beta/models/m:generateContent"
	interactionsPath = "/v1beta/interactions"
)

func TestUsage_ReadsTheBreakdown(t *testing.T) {
	for _, c := range []struct {
		path   string
		events []string
		want   order.Breakdown
	}{
		{chatPath, []string{`{"usage":{"prompt_tokens":20,"completion_tokens":9,"prompt_tokens_details":{"audio_tokens":7,"image_tokens":2},
			"completion_tokens_details":{"audio_tokens":5,"reasoning_tokens":3}},"service_tier":"priority"}`},
			order.Breakdown{Tier: "priority", AudioInput: 7, ImageInput: 2, AudioOutput: 5, Reasoning: 3}},
		{chatPath, []string{`{"usage":{"input_tokens":20,"input_token_details":{"audio_tokens":9,"cached_tokens":8,"cached_tokens_details":{"audio_tokens":6,"image_tokens":1}}}}`},
			order.Breakdown{AudioInput: 9, CachedAudio: 6, CachedImage: 1}},
		{chatPath, []string{`{"usage":{"prompt_tokens":20,"num_search_queries":4}}`}, order.Breakdown{Searches: 4}},
		{responsesPath, []string{
			`{"type":"response.created","response":{"service_tier":"priority","usage":null}}`,
			`{"type":"response.completed","response":{"service_tier":"default","output":[{"type":"web_search_call","action":{"type":"search"}},
			{"action":{"type":"open_page"},"type":"web_search_call"},{"type":"web_search_call"},{"type":"file_search_call"},{"type":"code_interpreter_call"},
			{"type":"code_interpreter_call"},{"type":"image_generation_call"},{"type":"function_call"}],"usage":{"input_tokens":5}}}`},
			order.Breakdown{Tier: "standard", Searches: 2, FileSearches: 1, Containers: 1, Images: 1}},
		{messagesPath, []string{
			`{"message":{"usage":{"input_tokens":1,"cache_creation_input_tokens":9,"cache_creation":{"ephemeral_5m_input_tokens":2,"ephemeral_1h_input_tokens":7},
			"speed":"fast","service_tier":"standard","inference_geo":"us"}}}`,
			`{"usage":{"output_tokens":9,"service_tier":"standard","server_tool_use":{"web_search_requests":2,"web_fetch_requests":5,"new_requests":3}}}`},
			order.Breakdown{Tier: "fast", Region: "us", CacheWrite1h: 7, Searches: 2, ToolCalls: 3}},
		{geminiPath, []string{`{"candidates":[{"groundingMetadata":{"webSearchQueries":["a","","b"],"groundingChunks":[{"web":{}}]}}],
			"usageMetadata":{"promptTokenCount":30,"candidatesTokenCount":9,"thoughtsTokenCount":2,"trafficType":"ON_DEMAND_PRIORITY",
			"promptTokensDetails":[{"modality":"AUDIO","tokenCount":8},{"modality":"VIDEO","tokenCount":4}],
			"cacheTokensDetails":[{"modality":"AUDIO","tokenCount":3}],"candidatesTokensDetails":[{"tokenCount":6,"modality":"IMAGE"}]}}`},
			order.Breakdown{Tier: "priority", AudioInput: 8, VideoInput: 4, CachedAudio: 3, ImageOutput: 6, Reasoning: 2, Searches: 2}},
		{geminiPath, []string{`{"usageMetadata":{"promptTokenCount":3},"candidates":[{"groundingMetadata":{"webSearchQueries":["a"],"groundingChunks":[{"maps":{}}]}}]}`},
			order.Breakdown{MapsSearches: 1}},
		{interactionsPath, []string{`{"interaction":{"usage":{"total_input_tokens":9,"output_tokens_by_modality":[{"modality":"audio","tokens":4}],
			"grounding_tool_count":[{"type":"google_search","count":2}]},"service_tier":"flex"}}`},
			order.Breakdown{Tier: "flex", AudioOutput: 4, Searches: 2}},
	} {
		w, rt := target(t, c.path)
		var u wire.Usage
		for _, event := range c.events {
			data := []byte(event)
			w.Usage(rt, data, &u)
			clear(data) // The gateway reuses its buffers.
		}
		if u.Breakdown != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.events, u.Breakdown, c.want)
		}
	}
}

func TestUsage_ReadsEveryNameForCachedTokens(t *testing.T) {
	w, rt := target(t, chatPath)
	for members, want := range map[string][2]int64{
		`"prompt_cache_hit_tokens":60,"prompt_cache_miss_tokens":40`: {60, 0},
		`"cached_tokens":60`:                                                      {60, 0},
		`"num_cached_tokens":60,"uncached_tokens":99`:                             {60, 0},
		`"prompt_token_details":{"cached_tokens":60}`:                             {60, 0},
		`"cache_read_input_tokens":60,"cache_creation_input_tokens":30`:           {60, 30},
		`"prompt_tokens_details":{"cached_tokens":60,"cache_creation_tokens":30}`: {60, 30},
		`"input_tokens_details":{"cache_write_tokens":30},"cache_read_cost":60`:   {0, 30},
	} {
		var u wire.Usage
		w.Usage(rt, []byte(`{"usage":{"prompt_tokens":100,`+members+`}}`), &u)
		if u.Input != 100 || u.Cached != want[0] || u.CacheWrite != want[1] {
			t.Errorf("%s: read as %+v", members, keepTotals(u))
		}
	}
}

func TestUsage_ListsTheStepsOfOtherModels(t *testing.T) {
	w, rt := target(t, messagesPath)
	for iterations, want := range map[string][]wire.Step{
		`{"type":"message","model":"own","input_tokens":1}`:                                                                nil,
		`{"type":"message","input_tokens":1},{"type":"advisor_message","model":"large","output_tokens":2}`:                 {{Input: 1}, {Model: "large", Output: 2}},
		`{"type":"message","model":"own","input_tokens":1},{"type":"fallback_message","model":"large","input_tokens":2}`:   {{Input: 1}, {Model: "large", Input: 2}},
		`{"type":"message","model":"large","input_tokens":1},{"type":"fallback_message","model":"large","input_tokens":2}`: {{Model: "large", Input: 1}, {Model: "large", Input: 2}},
	} {
		var u wire.Usage
		data := []byte(`{"usage":{"input_tokens":1,"iterations":[` + iterations + `]}}`)
		w.Usage(rt, data, &u)
		clear(data)
		var got []wire.Step
		if u.Steps != nil {
			got = *u.Steps
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: has the steps %+v", iterations, got)
		}
	}
}

func TestUsage_CommonResponsesNeedNoAllocations(t *testing.T) {
	for path, response := range map[string]string{
		chatPath:      `{"service_tier":"default","usage":{"prompt_tokens":1,"prompt_tokens_details":{"cached_tokens":0},"completion_tokens_details":{"reasoning_tokens":1}}}`,
		responsesPath: `{"response":{"output":[{"type":"message"}],"usage":{"input_tokens":1}}}`,
		messagesPath: `{"usage":{"input_tokens":1,"service_tier":"standard","inference_geo":"global","cache_creation":{},"server_tool_use":{"web_search_requests":0},
			"iterations":[{"type":"message","input_tokens":1}]}}`,
		geminiPath: `{"candidates":[{}],"usageMetadata":{"promptTokenCount":1,"trafficType":"ON_DEMAND","promptTokensDetails":[{"modality":"TEXT","tokenCount":1}]}}`,
	} {
		w, rt := target(t, path)
		data := []byte(response)
		u := new(wire.Usage)
		if n := testx.AllocsPerRun(t, 100, func() { w.Usage(rt, data, u) }); n >= 1 {
			t.Errorf("%s: %v allocations", path, n)
		}
	}
}

func TestListOptions(t *testing.T) {
	for _, c := range []struct {
		path, members string
		want          order.Breakdown
	}{
		{chatPath, `"service_tier":"auto","tools":[{"type":"function","function":{"name":"web_search"}}]`, order.Breakdown{}},
		{chatPath, `"service_tier":"priority","extra_body":{"service_tier":"flex"}`, order.Breakdown{Tier: "priority"}},
		{chatPath, `"Service_Tier":"ultrafast","web_search_options":{}`, order.Breakdown{Tier: "ultrafast", Searches: 1}},
		{chatPath, `"modalities":["text","audio"],"messages":[{"role":"user","content":[{"type":"input_audio"}]}]`, order.Breakdown{AudioInput: 1, AudioOutput: 1}},
		{chatPath, `"messages":[{"role":"user","content":[{"type":"new_part"}]}]`, order.Breakdown{}},
		{responsesPath, `"tools":[{"type":"web_search_preview"},{"type":"file_search"},{"type":"code_interpreter"},{"type":"image_generation"}]`,
			order.Breakdown{Searches: 1, FileSearches: 1, Containers: 1, Images: 1}},
		{responsesPath, `"tools":[{"type":"web_search","external_web_access":false},{"type":"tool_search"},{"type":"shell"},{"type":"new_tool"}]`, order.Breakdown{}},
		{responsesPath, `"prompt":{"id":"p"},"tools":[{"type":"x_search"}]`, order.Breakdown{Searches: 1}},
		{messagesPath, `"speed":"fast","service_tier":"auto","inference_geo":"us","tools":[{"type":"web_search_20250305","name":"web_search"}]`,
			order.Breakdown{Tier: "fast", Region: "us", Searches: 1}},
		{messagesPath, `"inference_geo":"global","tools":[{"type":"web_fetch_20250910"},{"type":"bash_20250124"},{"type":"tool_search_tool_bm25_20251119"}]`, order.Breakdown{}},
		{geminiPath, `"serviceTier":3,"tools":[{"googleSearch":{},"googleMaps":{},"urlContext":{},"fileSearch":{}}],"generationConfig":{"responseModalities":["IMAGE"]}`,
			order.Breakdown{Tier: "3", Searches: 1, MapsSearches: 1, ImageOutput: 1}},
		{interactionsPath, `"service_tier":"priority","tools":[{"type":"google_search"}]`, order.Breakdown{Tier: "priority", Searches: 1}},
	} {
		w, rt := target(t, c.path)
		var e wire.Envelope
		if err := w.Read(rt, []byte(`{"model":"m",`+c.members+`}`), &e); err != nil {
			t.Fatalf("%s: %v", c.members, err)
		}
		if got := e.ListOptions(rt, nil); got != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.members, got, c.want)
		}
	}
}

func TestListOptions_LeavesOutRemovedTools(t *testing.T) {
	w, rt := target(t, responsesPath)
	var e wire.Envelope
	if err := w.Read(rt, []byte(`{"model":"m","tools":[{"type":"web_search"},{"type":"file_search"}]}`), &e); err != nil {
		t.Fatal(err)
	}
	if got := e.ListOptions(rt, &wire.Change{Temperature: -1, Strip: correction.WebSearch}); got != (order.Breakdown{FileSearches: 1}) {
		t.Errorf("the request asks for %+v", got)
	}
}

func TestFindTier(t *testing.T) {
	header := http.Header{}
	header.Set("X-Vertex-AI-LLM-Shared-Request-Type", "priority")
	header.Set("X-Amzn-Bedrock-PerformanceConfig-Latency", "standard")
	if got := FindTier(header); got != order.TierPriority {
		t.Errorf("the headers name the tier %q", got)
	}
}

//go:build real

package realtest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
)

// A usageKind is a request with some options, and the response with which a provider bills for them. The fields have
// the form of the providers' recorded responses, with counts that are large enough for each rate to matter.
type usageKind struct {
	name     string
	request  string   // members of the request
	litellm  string   // the same options as arguments of LiteLLM, if they differ
	usage    string   // the members of the usage object
	response string   // other members of the response
	tier     string   // that Gemini names in a header
	needs    []string // If the model's entry has all these keys, Andon must not refuse the request.
	onlyWith string   // If set, the provider offers the option only for models whose entries have this key.
}

// A pricedAPI is an API in which the comparison calls models.
type pricedAPI struct {
	name, wire string
	path       string // with MODEL for the model's name
	request    string // with MODEL and PROMPT
	response   string // with MODEL and USAGE
	function   string // of LiteLLM
	prefix     string // of LiteLLM's name for a model
	base       string // the path of LiteLLM's api_base
	arguments  string // of LiteLLM's function, with PROMPT
	kinds      []usageKind
}

const (
	chatMessages = `"messages":[{"role":"user","content":"PROMPT"}]`
	searchKey    = "search_context_cost_per_query"
)

func listTierKeys(tier string) []string {
	return []string{"input_cost_per_token_" + tier, "output_cost_per_token_" + tier}
}

// listOpenAIKinds returns the kinds that chat and Responses share, given their names for input and output.
func listOpenAIKinds(input, output string) []usageKind {
	names := strings.NewReplacer("INPUT", input, "OUTPUT", output)
	count := func(prompt int, details string) string {
		return names.Replace(fmt.Sprintf(`"INPUT_tokens":%d,"OUTPUT_tokens":3000,"total_tokens":%d%s`, prompt, prompt+3000, details))
	}
	const (
		read    = `,"INPUT_tokens_details":{"cached_tokens":18000}`
		written = `,"INPUT_tokens_details":{"cached_tokens":2000,"cache_write_tokens":16000}`
		both    = `,"INPUT_tokens_details":{"cached_tokens":200000,"cache_write_tokens":100000}`
	)
	kinds := []usageKind{
		{name: "plain", usage: count(20_000, ""), response: `"service_tier":"default"`},
		{name: "cache read", usage: count(20_000, read)},
		{name: "cache write", usage: count(20_000, written)},
		{name: "long prompt", usage: count(400_000, "")},
		{name: "long prompt with cache", usage: count(400_000, both)},
		{name: "reasoning", usage: count(20_000, `,"OUTPUT_tokens_details":{"reasoning_tokens":2500}`)},
		{name: "priority that is served as default", usage: count(20_000, ""), request: `"service_tier":"priority"`,
			response: `"service_tier":"default"`, needs: listTierKeys("priority")},
	}
	for _, tier := range []string{"priority", "flex", "ultrafast"} {
		named := `"service_tier":"` + tier + `"`
		needs := listTierKeys(tier)
		kinds = append(kinds,
			usageKind{name: tier, usage: count(20_000, written), request: named, response: named, needs: needs},
			usageKind{name: tier + " with a long prompt", usage: count(400_000, both), request: named, response: named, needs: needs})
	}
	return kinds
}

var pricedChat = &pricedAPI{
	name: "chat", wire: "openai", path: "/v1/chat/completions", function: "completion", prefix: "openai/", base: "/v1", arguments: chatMessages,
	request: `{"model":"MODEL",` + chatMessages + `}`,
	response: `{"id":"chatcmpl-1","object":"chat.completion","created":1,"model":"MODEL","usage":{USAGE},
		"choices":[{"index":0,"message":{"role":"assistant","content":"Hello."},"finish_reason":"stop"}]}`,
	kinds: append(listOpenAIKinds("prompt", "completion"),
		usageKind{name: "audio", request: `"modalities":["text","audio"],"audio":{"voice":"alloy","format":"wav"}`,
			usage: `"prompt_tokens":20000,"completion_tokens":3000,"total_tokens":23000,
				"prompt_tokens_details":{"audio_tokens":15000,"text_tokens":5000},"completion_tokens_details":{"audio_tokens":2500,"text_tokens":500}`,
			needs: []string{"input_cost_per_audio_token", "output_cost_per_audio_token"}},
		usageKind{name: "image input", usage: `"prompt_tokens":20000,"completion_tokens":3000,"total_tokens":23000,
			"prompt_tokens_details":{"image_tokens":15000,"text_tokens":5000}`},
		usageKind{name: "search", request: `"web_search_options":{}`, usage: `"prompt_tokens":200,"completion_tokens":300,"total_tokens":500`,
			response: `"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":"Hello.","annotations":[
				{"type":"url_citation","url_citation":{"start_index":0,"end_index":5,"title":"Acme","url":"https://acme.example"}}]}}]`,
			needs: []string{searchKey}}),
}

const responsesMessage = `{"type":"message","id":"msg_1","status":"completed","role":"assistant","content":[{"type":"output_text","text":"Hello.","annotations":[]}]}`

var pricedResponses = &pricedAPI{
	name: "Responses", wire: "openai", path: "/v1/responses", function: "responses", prefix: "openai/", base: "/v1", arguments: `"input":"PROMPT"`,
	request:  `{"model":"MODEL","input":"PROMPT"}`,
	response: `{"id":"resp_1","object":"response","created_at":1,"status":"completed","model":"MODEL","output":[` + responsesMessage + `],"usage":{USAGE}}`,
	kinds: append(listOpenAIKinds("input", "output"),
		usageKind{name: "cache write for 12 hours", usage: `"input_tokens":20000,"output_tokens":3000,"total_tokens":23000,"input_tokens_details":
			{"cached_tokens":0,"cache_write_tokens":16000,"cache_write_tokens_details":{"ttl_30m_tokens":4000,"ttl_12h_tokens":12000}}`,
			onlyWith: "cache_creation_input_token_cost_above_12hr"},
		usageKind{name: "search", request: `"tools":[{"type":"web_search"}]`, usage: `"input_tokens":200,"output_tokens":300,"total_tokens":500`,
			response: `"output":[{"type":"web_search_call","id":"ws_1","status":"completed","action":{"type":"search","query":"acme"}},
				{"type":"web_search_call","id":"ws_2","status":"completed","action":{"type":"search","query":"globex"}},` + responsesMessage + `]`,
			needs: []string{searchKey}}),
}

var pricedCompletions = &pricedAPI{
	name: "completions", wire: "openai", path: "/v1/completions", function: "text_completion", prefix: "text-completion-openai/", base: "/v1",
	arguments: `"prompt":"PROMPT"`, request: `{"model":"MODEL","prompt":"PROMPT"}`,
	response: `{"id":"cmpl-1","object":"text_completion","created":1,"model":"MODEL","usage":{USAGE},
		"choices":[{"index":0,"text":"Hello.","finish_reason":"stop","logprobs":null}]}`,
	kinds: []usageKind{{name: "plain", usage: `"prompt_tokens":2000,"completion_tokens":3000,"total_tokens":5000`}},
}

// countMessages returns Anthropic's usage, in which input leaves out the cache.
func countMessages(input, read, written, writtenForHour int) string {
	return fmt.Sprintf(`"input_tokens":%d,"output_tokens":3000,"cache_read_input_tokens":%d,"cache_creation_input_tokens":%d,
		"cache_creation":{"ephemeral_5m_input_tokens":%d,"ephemeral_1h_input_tokens":%d}`, input, read, written+writtenForHour, written, writtenForHour)
}

var pricedMessages = &pricedAPI{
	name: "Messages", wire: "anthropic", path: "/v1/messages", function: "completion", prefix: "anthropic/", arguments: chatMessages,
	request: `{"model":"MODEL","max_tokens":4000,` + chatMessages + `}`,
	response: `{"id":"msg_1","type":"message","role":"assistant","model":"MODEL","content":[{"type":"text","text":"Hello."}],
		"stop_reason":"end_turn","usage":{USAGE}}`,
	kinds: []usageKind{
		{name: "plain", usage: countMessages(20_000, 0, 0, 0) + `,"service_tier":"standard","inference_geo":"not_available"`},
		{name: "cache read", usage: countMessages(2000, 18_000, 0, 0)},
		{name: "cache write", usage: countMessages(2000, 0, 18_000, 0)},
		{name: "cache write for an hour", usage: countMessages(2000, 0, 3000, 15_000)},
		{name: "long prompt", usage: countMessages(400_000, 0, 0, 0)},
		{name: "long prompt with cache", usage: countMessages(50_000, 200_000, 50_000, 100_000)},
		{name: "reasoning", usage: countMessages(20_000, 0, 0, 0) + `,"output_tokens_details":{"thinking_tokens":2500}`},
		{name: "fast", request: `"speed":"fast"`, usage: countMessages(2000, 10_000, 4000, 4000) + `,"speed":"fast"`, needs: []string{"fast"}},
		{name: "inference in the US", request: `"inference_geo":"us"`, usage: countMessages(2000, 10_000, 4000, 4000) + `,"inference_geo":"us"`,
			needs: []string{"us"}},
		{name: "fast in the US", request: `"speed":"fast","inference_geo":"us"`,
			usage: countMessages(20_000, 0, 0, 0) + `,"speed":"fast","inference_geo":"us"`, needs: []string{"fast", "us"}},
		{name: "search", request: `"tools":[{"type":"web_search_20250305","name":"web_search"}]`,
			usage: countMessages(200, 0, 0, 0) + `,"server_tool_use":{"web_search_requests":3}`, needs: []string{searchKey}},
	},
}

// countGemini returns Gemini's usage for 3,000 output tokens.
func countGemini(prompt int, more string) string {
	return fmt.Sprintf(`"promptTokenCount":%d,"candidatesTokenCount":3000,"totalTokenCount":%d%s`, prompt, prompt+3000, more)
}

// splitModalities returns one of Gemini's lists of details, with text and one other modality.
func splitModalities(list string, text int, modality string, tokens int) string {
	return fmt.Sprintf(`,%q:[{"modality":"TEXT","tokenCount":%d},{"modality":%q,"tokenCount":%d}]`, list, text, modality, tokens)
}

const geminiAudio = `"contents":[{"role":"user","parts":[{"text":"PROMPT"},{"inlineData":{"mimeType":"audio/wav","data":"UklGRg=="}}]}]`

var pricedGemini = &pricedAPI{
	name: "Gemini", wire: "gemini", path: "/v1beta/models/MODEL:generateContent", function: "completion", prefix: "gemini/", base: "/v1beta",
	arguments: chatMessages, request: `{"contents":[{"role":"user","parts":[{"text":"PROMPT"}]}]}`,
	response: `{"modelVersion":"MODEL","responseId":"r1","usageMetadata":{USAGE},
		"candidates":[{"index":0,"content":{"role":"model","parts":[{"text":"Hello."}]},"finishReason":"STOP"}]}`,
	kinds: []usageKind{
		{name: "plain", usage: countGemini(20_000, "")},
		{name: "cache read", usage: countGemini(20_000, `,"cachedContentTokenCount":18000`)},
		{name: "long prompt", usage: countGemini(400_000, "")},
		{name: "long prompt with cache", usage: countGemini(400_000, `,"cachedContentTokenCount":300000`)},
		{name: "reasoning", usage: `"promptTokenCount":20000,"candidatesTokenCount":500,"thoughtsTokenCount":2500,"totalTokenCount":23000`},
		{name: "priority", request: `"serviceTier":"priority"`, litellm: `"service_tier":"priority"`, tier: "priority",
			usage: countGemini(20_000, `,"cachedContentTokenCount":10000`), needs: listTierKeys("priority")},
		{name: "priority with a long prompt", request: `"serviceTier":"priority"`, litellm: `"service_tier":"priority"`, tier: "priority",
			usage: countGemini(400_000, ""), needs: listTierKeys("priority")},
		{name: "flex", request: `"serviceTier":"flex"`, litellm: `"service_tier":"flex"`, tier: "flex",
			usage: countGemini(20_000, `,"cachedContentTokenCount":10000`), needs: listTierKeys("flex")},
		{name: "audio input", request: geminiAudio, litellm: chatMessages, needs: []string{"input_cost_per_audio_token"},
			usage: countGemini(20_000, splitModalities("promptTokensDetails", 5000, "AUDIO", 15_000))},
		{name: "cached audio", request: geminiAudio, litellm: chatMessages, needs: []string{"input_cost_per_audio_token"}, usage: countGemini(20_000, `,"cachedContentTokenCount":14000`+
			splitModalities("promptTokensDetails", 5000, "AUDIO", 15_000)+splitModalities("cacheTokensDetails", 2000, "AUDIO", 12_000))},
		{name: "image input", usage: countGemini(20_000, splitModalities("promptTokensDetails", 5000, "IMAGE", 15_000))},
		{name: "video input", usage: countGemini(20_000, splitModalities("promptTokensDetails", 5000, "VIDEO", 15_000))},
		{name: "audio output", request: `"generationConfig":{"responseModalities":["AUDIO"]}`, litellm: `"modalities":["audio"]`,
			usage: countGemini(2000, splitModalities("candidatesTokensDetails", 500, "AUDIO", 2500)), needs: []string{"output_cost_per_audio_token"}},
		{name: "image output", request: `"generationConfig":{"responseModalities":["TEXT","IMAGE"]}`, litellm: `"modalities":["text","image"]`,
			usage: countGemini(2000, splitModalities("candidatesTokensDetails", 500, "IMAGE", 2500)), needs: []string{"output_cost_per_image_token"}},
		{name: "search", request: `"tools":[{"googleSearch":{}}]`, usage: countGemini(200, ""), needs: []string{searchKey},
			response: `"candidates":[{"index":0,"content":{"role":"model","parts":[{"text":"Hello."}]},"finishReason":"STOP",
				"groundingMetadata":{"webSearchQueries":["acme","globex","initech"],"groundingChunks":[{"web":{"uri":"https://acme.example","title":"Acme"}}]}}]`},
	},
}

// mergeMembers returns a JSON object in which more members replace or join those that it has.
func mergeMembers(object, more string) json.RawMessage {
	var members, added map[string]json.RawMessage
	if json.Unmarshal([]byte(object), &members) != nil || json.Unmarshal([]byte("{"+more+"}"), &added) != nil {
		panic("a kind of usage has invalid JSON: " + object + " or " + more)
	}
	maps.Copy(members, added)
	merged, _ := json.Marshal(members)
	return merged
}

var casePattern = regexp.MustCompile(`case (\d+)`)

// serveCases returns a provider that answers the case whose number is in the prompt.
func serveCases(cases []*priceCase) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var number int
		if _, err := fmt.Sscanf(string(casePattern.Find(body)), "case %d", &number); err != nil {
			http.Error(w, "The prompt names no case.", http.StatusBadRequest)
			return
		}
		c := cases[number]

		if r.URL.Path != c.fill(c.api.path) {
			http.Error(w, "The request uses another API: "+r.URL.Path, http.StatusBadRequest)
			return
		}
		if c.kind.tier != "" {
			w.Header().Set("X-Gemini-Service-Tier", c.kind.tier)
		}
		w.Header().Set("Content-Type", "application/json")
		w.Write(mergeMembers(c.fill(c.api.response), c.kind.response))
	}
}

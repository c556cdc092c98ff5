package fault_test

import (
	"encoding/json"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/wire"
	"andon/internal/wire/eventstream"
	"andon/internal/wire/fault"
	"andon/internal/wire/wires"
)

const (
	chat            = "/v1/chat/completions"
	responses       = "/v1/responses"
	messages        = "/v1/messages"
	generateContent = "/v1beta/models/m:generateContent"
	converse        = "/model/m/converse"
	ollamaChat      = "/api/chat"
)

func findRoute(t testing.TB, path string) (wire.Wire, wire.Route) {
	w, rt, ok := wires.Match("POST", path, "", func(string) string { return "" })
	if !ok {
		t.Fatalf("%s is not a route", path)
	}
	return w, rt
}

func TestFault_Judge(t *testing.T) {
	for _, c := range []struct {
		name, path string
		status     int
		body       string
		want       fault.Kind
	}{
		{"OpenAI", chat, 404, `{"error":{"message":"x","type":"invalid_request_error","code":"model_not_found"}}`, fault.Withdrawn},
		{"OpenAI's Responses", responses, 400, `{"error":{"message":"The requested model 'm' does not exist.","param":"model","code":"model_not_found"}}`, fault.Withdrawn},
		{"Azure", chat, 404, `{"error":{"code":"DeploymentNotFound","message":"The API deployment for this resource does not exist."}}`, fault.Withdrawn},
		{"Azure's Foundry", chat, 400, `{"error":{"code":"unknown_model","message":"x"}}`, fault.Withdrawn},
		{"Anthropic", messages, 404, `{"type":"error","error":{"type":"not_found_error","message":"model: claude-x"}}`, fault.Withdrawn},
		{"Gemini", generateContent, 404, `{"error":{"code":404,"message":"This model models/m is no longer available.","status":"NOT_FOUND"}}`, fault.Withdrawn},
		{"Vertex AI", generateContent, 404, `[{"error":{"code":404,"message":"Publisher Model 'projects/p/models/m' was not found or your project does not have access to it."}}]`, fault.Withdrawn},
		{"Bedrock", converse, 404, `{"message":"This model version has reached the end of its life."}`, fault.Withdrawn},
		{"Bedrock in one region", converse, 400, `{"message":"The provided model identifier is invalid."}`, fault.Withdrawn},
		{"Groq", chat, 400, `{"error":{"message":"x","type":"invalid_request_error","code":"model_decommissioned"}}`, fault.Withdrawn},
		{"OpenRouter", chat, 404, `{"error":{"message":"No endpoints found for acme/big-70b.","code":404}}`, fault.Withdrawn},
		{"OpenRouter's ID", chat, 400, `{"error":{"message":"acme/big is not a valid model ID","code":400}}`, fault.Withdrawn},
		{"Mistral", chat, 400, `{"object":"error","message":"Invalid model: m","type":"invalid_model","param":null,"code":"1500"}`, fault.Withdrawn},
		{"DeepSeek", chat, 400, `{"error":{"message":"Model Not Exist","type":"invalid_request_error","code":"invalid_request_error"}}`, fault.Withdrawn},
		{"xAI", chat, 400, `{"code":"Client specified an invalid argument","error":"Model not found: m"}`, fault.Withdrawn},
		{"xAI's 404", chat, 404, `{"code":"Some requested entity was not found","error":"The model m was deprecated on 2026-01-01."}`, fault.Withdrawn},
		{"Together", chat, 400, `{"error":{"message":"Unable to access non-serverless model m.","code":"model_not_available"}}`, fault.Withdrawn},
		{"Fireworks", chat, 404, `{"error":"Model not found, inaccessible, and/or not deployed"}`, fault.Withdrawn},
		{"Perplexity", chat, 400, `{"error":{"message":"Invalid model 'm'.","type":"invalid_model","code":400}}`, fault.Withdrawn},
		{"Cerebras", chat, 404, `{"message":"Model m does not exist or you do not have access to it.","type":"not_found_error"}`, fault.Withdrawn},
		{"LiteLLM", chat, 400, `{"error":{"message":"/chat/completions: Invalid model name passed in model=m.","type":"None","code":"400"}}`, fault.Withdrawn},
		{"vLLM and SGLang", chat, 404, `{"object":"error","message":"The model 'm' does not exist.","type":"NotFoundError","code":404}`, fault.Withdrawn},
		{"llama.cpp", chat, 400, `{"error":{"code":400,"message":"model 'm' not found","type":"invalid_request_error"}}`, fault.Withdrawn},
		{"Ollama", ollamaChat, 404, `{"error":"model \"m\" not found, try pulling it first"}`, fault.Withdrawn},
		{"a new code", chat, 400, `{"error":{"code":"ModelRetired"}}`, fault.Withdrawn},
		{"gone", chat, 410, ``, fault.Withdrawn},

		{"Azure's api-version", chat, 404, `{"error":{"code":"404","message":"Resource not found"}}`, fault.NotFound},
		{"Gemini's API version", generateContent, 404, `{"error":{"code":404,"message":"models/m is not found for API version v1, or is not supported for generateContent."}}`, fault.NotFound},
		{"a web page", chat, 404, `<html>404</html>`, fault.NotFound},

		{"no endpoint with tools", chat, 404, `{"error":{"message":"No endpoints found that support tool use.","code":404}}`, fault.Invalid},
		{"routing options", chat, 404, `{"error":{"message":"No allowed providers are available for the selected model.","code":404}}`, fault.Invalid},
		{"another route", chat, 404, `{"error":{"message":"This model is only supported in v1/responses.","code":"model_not_found"}}`, fault.Invalid},
		{"a deprecated parameter", messages, 400, `{"error":{"type":"invalid_request_error","message":"temperature is deprecated for this model."}}`, fault.Invalid},
		{"invalid output", chat, 400, `{"error":{"message":"Invalid model output: the model output is invalid"}}`, fault.Invalid},
		{"the caller's MCP server", responses, 424, `{"error":{"type":"external_connector_error"}}`, fault.Invalid},

		{"overloaded", messages, 529, ``, fault.Outage},
		{"Bedrock's timeout", converse, 408, `{"message":"x"}`, fault.Outage},
		{"Bedrock's model error", converse, 424, `{"message":"x","originalStatusCode":500}`, fault.Outage},
		{"Bedrock's throttled model", converse, 424, `{"message":"x","originalStatusCode":429}`, fault.Limited},
		{"rate limit", chat, 429, `{"error":{"code":"model_not_found"}}`, fault.Limited},
		{"content policy with 500", chat, 500, `{"error":{"message":"litellm.ContentPolicyViolationError: no"}}`, fault.Blocked},

		{"success", chat, 200, `{"choices":[{"message":{"content":"Model not found"}}]}`, fault.None},
		{"unknown error in a 200", chat, 200, `{"error":{"message":"something new"}}`, fault.Outage},
		{"429 in a 200", chat, 200, `{"error":{"message":"x","code":429}}`, fault.Limited},
		{"Gemini's 429 in a 200", generateContent, 200, `{"error":{"status":"RESOURCE_EXHAUSTED"}}`, fault.Limited},
		{"withdrawal in a 200", chat, 200, `{"error":{"type":"invalid_request_error","code":"model_decommissioned"}}`, fault.Withdrawn},
		{"mistake in a 200", chat, 200, `{"error":{"code":"context_length_exceeded"}}`, fault.Invalid},
		{"repeated request", responses, 200, `{"status":"failed","instructions":"Mind the rate limit.","error":{"code":"server_error"}}`, fault.Outage},
	} {
		w, rt := findRoute(t, c.path)
		data := []byte(c.body)
		if got := fault.Judge(rt, fault.Response{Status: c.status, Data: data, Trouble: w.Trouble(rt, data)}); got != c.want {
			t.Errorf("%s: kind %d, want %d", c.name, got, c.want)
		}
	}
}

func TestFault_ReadEvent(t *testing.T) {
	exception := func(name, payload string) string {
		return string(eventstream.AppendException(nil, name, []byte(payload)))
	}
	for _, c := range []struct {
		path, event string
		want        fault.Kind
	}{
		{messages, "event: error\ndata: {\"type\":\"error\",\"error\":{\"type\":\"overloaded_error\"}}\n\n", fault.Outage},
		{messages, "event: error\ndata: {\"type\":\"error\",\"error\":{\"type\":\"rate_limit_error\"}}\n\n", fault.Limited},
		{responses, "data: {\"type\":\"response.failed\",\"response\":{\"error\":{\"code\":\"server_is_overloaded\"}}}\n\n", fault.Outage},
		{responses, "data: {\"type\":\"response.failed\",\"response\":{\"error\":{\"code\":\"cyber_policy\"}}}\n\n", fault.Blocked},
		{chat, "event: error\ndata: it failed\n\n", fault.Outage},
		{chat, "error: {\"code\":400}\n\n", fault.Invalid},
		{chat, ": error\n\n", fault.None},
		{"/v1beta/models/m:streamGenerateContent", ",{\"error\":{\"code\":503}}", fault.Outage},
		{ollamaChat, "{\"error\":\"the runner has stopped\"}\n", fault.Outage},
		{converse, exception("modelStreamErrorException", `{"message":"x"}`), fault.Outage},
		{converse, exception("throttlingException", `{"message":"x"}`), fault.Limited},
		{converse, exception("validationException", `{"message":"x"}`), fault.Invalid},
		{converse, exception("modelStreamErrorException", `{"message":"Output blocked by content filtering policy"}`), fault.Blocked},
	} {
		w, rt := findRoute(t, c.path)
		framer := wire.NewFramer(rt)
		data, _ := framer.Data([]byte(c.event), nil)
		if got := fault.Judge(rt, fault.ReadEvent(w, rt, []byte(c.event), data)); got != c.want {
			t.Errorf("%q: kind %d, want %d", c.event, got, c.want)
		}
	}
}

func TestFault_IsOpening(t *testing.T) {
	for data, want := range map[string]bool{
		`{"type":"ping"}`:                     true,
		`{"type":"keepalive","time":"12:00"}`: true,
		`{"type":"message_start","message":{"id":"m","role":"assistant","content":[],"usage":{"inference_geo":"us"}}}`:   true,
		`{"type":"content_block_start","index":0,"content_block":{"type":"thinking","thinking":"","signature":""}}`:      true,
		`{"type":"response.created","response":{"instructions":"Be brief.","tools":[{"type":"function","name":"run"}]}}`: true,
		`{"type":"response.output_item.added","item":{"id":"m","type":"message","status":"in_progress","content":[]}}`:   true,
		`{"id":"c","object":"chat.completion.chunk","choices":[{"delta":{"role":"assistant","content":""}}]}`:            true,
		`{"choices":[],"prompt_filter_results":[{"content_filter_results":{"hate":{"severity":"safe"}}}]}`:               true,
		`{"candidates":[{"content":{"role":"model","parts":[{"text":""}]}}],"responseId":"r"}`:                           true,
		`{"role":"assistant","p":"abcd"}`:                                  true,
		`{"model":"m","message":{"content":""},"done":false}`:              true,
		`{"model":"m","message":{"content":""},"done":true}`:               false,
		`{"choices":[{"delta":{"content":"a"}}]}`:                          false,
		`{"choices":[{"delta":{"audio":{"data":"AAAA"}}}]}`:                false,
		`{"choices":[{"delta":{},"finish_reason":"stop"}]}`:                false,
		`{"type":"response.output_item.added","item":{"type":"mcp_call"}}`: false,
		`{"type":"response.completed"}`:                                    false,
		`{"type":"message_stop"}`:                                          false,
		`[DONE]`:                                                           false,
		strings.Repeat(`{"a":`, 20) + `1` + strings.Repeat(`}`, 20):        false,
	} {
		if fault.IsOpening([]byte(data)) != want {
			t.Errorf("%s: want %v", data, want)
		}
	}
}

// Every stream's first events are checked for content.
func TestFault_HasContentDoesNotAllocate(t *testing.T) {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector empties pools at random")
	}
	data := []byte(`{"type":"message_start","message":{"id":"m","role":"assistant","content":[],"usage":{"input_tokens":1}}}`)
	event := fmt.Appendf(nil, "event: message_start\ndata: %s\n\n", data)
	allocations := testx.AllocsPerRun(t, 100, func() { fault.HasContent(event, data) })
	if allocations > 0 {
		t.Errorf("one event takes %v allocations, want none", allocations)
	}
}

func FuzzFaultJudge(f *testing.F) {
	f.Add(200, []byte(`{"error":{"message":"model m not found","code":404}}`))
	f.Add(404, []byte(`[{"response":{"error":"x"}}]`))
	w, rt := findRoute(f, chat)
	f.Fuzz(func(t *testing.T, status int, data []byte) {
		fault.IsOpening(data)
		fault.Judge(rt, fault.ReadEvent(w, rt, data, nil))
		kind := fault.Judge(rt, fault.Response{Status: status, Data: data, Trouble: w.Trouble(rt, data)})
		if status == 429 && kind != fault.Limited && kind != fault.NoCredit && kind != fault.Blocked {
			t.Errorf("a rate limit has kind %d", kind)
		}
	})
}

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text)
	return quoted
}

// An event with text is never held back as the opening of a response, unless its type says that it has no output.
func FuzzOpeningEvent(f *testing.F) {
	f.Add(`"id":"a","choices":[{"delta":{"role":"assistant"}}]`, "Hello")
	f.Add(`"type":"message_start","message":{"usage":{"service_tier":"standard"}}`, "a")
	f.Fuzz(func(t *testing.T, members, text string) {
		if event := []byte("{" + members + "}"); fault.IsOpening(event) && !json.Valid(event) {
			t.Fatalf("the malformed event %s is an opening", event)
		}
		event := fmt.Appendf(nil, `{"text":%s,%s}`, quoteJSON("a"+text), members)
		var decoded map[string]any
		json.Unmarshal(event, &decoded)
		isAnnouncement := strings.Contains(fmt.Sprint(decoded["type"], decoded["event_type"]), "response.") ||
			fault.IsPing(nil, fmt.Append(nil, decoded["type"])) || fault.IsPing(nil, fmt.Append(nil, decoded["event_type"]))
		if fault.IsOpening(event) && !isAnnouncement {
			t.Fatalf("%s is an opening", event)
		}
	})
}

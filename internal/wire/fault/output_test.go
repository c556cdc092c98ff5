package fault

import (
	"fmt"
	"testing"
)

func TestFindOutput(t *testing.T) {
	t.Parallel()
	const echo = `"instructions":"Be brief.","tools":[{"type":"function","name":"search"}]`
	for want, responses := range map[Output][]string{
		OutputPending: {
			`{"id":"a","choices":[{"delta":{"role":"assistant","content":""},"finish_reason":null}]}`,
			`{"choices":[],"usage":{"prompt_tokens":3},"x_vendor":{"region":"east"}}`,
			`{"type":"response.output_item.done","item":{"type":"message","status":"completed","content":[{"type":"output_text","text":""}]}}`,
			`{"modelVersion":"big","responseId":"a","usageMetadata":{"promptTokenCount":3}}`,
		},
		OutputMissing: {
			`[DONE]`,
			`{"id":"a","note":"routed","choices":[{"message":{"role":"assistant","content":"","tool_calls":[]},"finish_reason":"stop"}]}`,
			`{"choices":[{"message":{"content":null},"finish_reason":"a_new_reason"}]}`,
			`{"choices":[{"message":{"content":null},"finish_reason":"stop"}],"sources":[{"content":"A page"}]}`,
			`{"request":{"content":"Hi"},"choices":[{"message":{"content":""},"finish_reason":"stop"}]}`,
			`{"id":"\"choices\":[{\"content\":\"Hi","choices":[{"message":{"content":""},"finish_reason":"stop"}]}`,
			`{"type":"message","role":"assistant","content":[],"stop_reason":"end_turn","usage":{"service_tier":"standard"}}`,
			`{"type":"response.completed","response":{` + echo + `,"status":"completed","output":[{"type":"reasoning","summary":[]}]}}`,
			`{"candidates":[{"content":{"parts":[{"text":"","thoughtSignature":"AAAA"}]},"finishReason":"STOP","safetyRatings":[{"category":"X"}]}]}`,
			`{"output":{"message":{"role":"assistant","content":[]}},"stopReason":"end_turn"}`,
			`{"model":"big","message":{"role":"assistant","content":""},"done":true}`,
		},
		OutputPresent: {
			`{"choices":[{"message":{"content":"Hi"},"finish_reason":"stop"}]}`,
			`{"choices": [{"message": {"content": "Hi"}, "finish_reason": "stop"}]}`,
			`{"choices":[{"message":{"content":"\"Hi\""},"finish_reason":"stop"}]}`,
			`{"choices":[{"message":{"content":""},"finish_reason":"stop"},{"message":{"content":"Hi"}}]}`,
			`{"choices":[{"message":{"content":null,"tool_calls":[{"function":{"name":"search","arguments":""}}]},"finish_reason":"tool_calls"}]}`,
			`{"choices":[{"delta":{"reasoning_content":"First,"}}]}`,
			`{"choices":[{"message":{"content":"","hologram":"AAAA"},"finish_reason":"stop"}]}`,
			`{"choices":[{"message":{"content":""},"finish_reason":"length"}]}`,
			`{` + echo + `,"output":[{"type":"web_search_call","status":"completed"}]}`,
			`{` + echo + `,"output":[],"status":"incomplete","incomplete_details":{"reason":"max_output_tokens"}}`,
			`{"candidates":[{"content":{"parts":[{"inlineData":{"data":"AAAA"}}]},"finishReason":"STOP"}]}`,
			`{"candidates":[{"content":{},"finishReason":"MAX_TOKENS"}]}`,
			`{"content":[],"stop_reason":"model_context_window_exceeded"}`,
			`{"response":"","done":true,"done_reason":"load"}`,
			`{"generated":"Hi"}`,
			`plain text`,
		},
	} {
		for _, response := range responses {
			if got := FindOutput([]byte(response)); got != want {
				t.Errorf("got %d, want %d: %s", got, want, response)
			}
		}
	}
}

func TestFindOutput_AnExplanationOfAFailureIsNone(t *testing.T) {
	t.Parallel()
	const response = `{"candidates":[{"content":{},"finishReason":"MALFORMED_FUNCTION_CALL","finishMessage":"Malformed function call: x"}]}`
	if got := FindOutput([]byte(response)); got != OutputMissing {
		t.Errorf("got %d", got)
	}
}

func TestHasContent_AnEmptyDeltaHasNone(t *testing.T) {
	t.Parallel()
	for _, format := range []string{
		`{"id":"c","choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":%q}}]},"finish_reason":null}]}`,
		`{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":%q}}`,
		`{"type":"response.function_call_arguments.delta","item_id":"a","delta":%q}`,
	} {
		for _, text := range []string{"", "{"} {
			data := fmt.Appendf(nil, format, text)
			if got := HasContent(data, data); got != (text != "") {
				t.Errorf("%s: got %t", data, got)
			}
		}
	}
}

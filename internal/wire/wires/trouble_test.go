package wires

import (
	"testing"

	"andon/internal/wire"
)

func TestTrouble(t *testing.T) {
	const chat, responses, messages, gen = "/v1/chat/completions", "/v1/responses", "/v1/messages", "/v1beta/models/m:generateContent"
	const usual, failed = "(usual)", "(failed)"
	for _, c := range []struct{ target, data, want string }{
		{chat, `{"choices":[{"message":{"content":"an \"error\": a refusal.","refusal": null},"finish_reason":"stop","content_filter_results":{"hate":{"filtered":false}}}]}`, usual},
		{chat, `{"choices":[{"delta":{"refusal":"No"}}]}`, "refusal"},
		{chat, `{"choices":[{"finish_reason":"content_filter"}]}`, "content_filter"},
		{chat, `{"choices":[{"content_filter_results":{"hate":{"filtered":false},"violence":{"severity":"high","filtered":true}},"finish_reason":"content_filter"}]}`, "violence"},
		{chat, `{"error":{"code":"content_filter","innererror":{"content_filter_result":{"jailbreak":{"filtered":true}}}}}`, "jailbreak"},
		{chat, `{"error":{"code":"invalid_prompt","message":"limited for safety reasons"}}`, "invalid_prompt"},
		{chat, `{"error":{"message":"bad schema","code":"invalid_prompt"}}`, ""},
		{chat, `{"error":{"type":"server_error","code":null}}`, failed},
		{chat, `{"error":{"message":"the provider behind this router failed","code":502}}`, failed},
		{chat, `{"error":{"message":"the engine has died","type":"InternalServerError","param":null,"code":500}}`, failed},
		{chat, `{"error":{"message":"x","type":"None","code":"500"}}`, failed},
		{chat, `{"error":"the runner has stopped"}`, failed},
		{chat, `{"error":{"message":"something new"}}`, failed},
		{chat, `{"object":"error","message":"x","type":"EngineError"}`, failed},
		{chat, `{"object":"error","message":"x","type":"BadRequestError","code":400}`, ""},
		{chat, `{"error":{"type":"invalid_request_error","code":"model_not_found"}}`, failed},
		{chat, `{"error":{"type":"exceed_context_size_error","code":400}}`, ""},
		{chat, `{"choices":[{"error":{"code":502},"delta":{}}]}`, failed},
		{chat, `{"choices":[{"finish_reason":"error"}]}`, failed},
		{chat, `{"choices":[{"finish_reason":"insufficient_system_resource"}]}`, failed},
		{chat, `{"choices":[{"finish_reason":"content_filter: PROHIBITED_CONTENT"}]}`, "prohibited_content"},
		{chat, `{"choices":[{"finish_reason": "SAFETY"}]}`, "safety"},
		{chat, `{"choices":[{"finish_reason":"error","native_finish_reason":"RECITATION"}]}`, "recitation"},
		{chat, `{"choices":[{"finish_reason":"function_call_filter: MALFORMED_FUNCTION_CALL"}]}`, ""},
		{chat, `{"choices":[{"finish_reason":"content_filter: PUP_LIMITED_DISABLED"}]}`, failed},
		{chat, `{"choices":[{"finish_reason":"length","stop_reason":null}]}`, usual},
		{gen, `{"candidates":[{"finishReason":"MODEL_ARMOR"}]}`, "model_armor"},
		{gen, `{"promptFeedback":{"blockReason":"PUP_LIMITED_DISABLED"}}`, failed},
		{gen, `{"event_type":"error","error":{"code":"invalid_safety_settings"}}`, ""},
		{chat, `{"error":{},"choices":[]}`, ""},
		{chat, `{"error":{"code":"misalignment_policy_violation"}}`, "misalignment_policy_violation"},
		{chat, `{"code":"permission-denied","error":"Content violates usage guidelines."}`, "content_filter"},
		{chat, `{"error":{"code":403,"metadata":{"flagged_input":"x"}}}`, "content_filter"},
		{responses, `{"output":[{"type":"mcp_call","error":"the tool failed"}],"error":null}`, ""},
		{responses, `{"type":"response.failed","response":{"error":{"code":"unknown_code"}}}`, failed},
		{messages, `{"type":"error","error":{"type":"unknown_type","message":"x"}}`, failed},
		{messages, `{"type":"error","error":{"type":"invalid_request_error","message":"x"}}`, ""},
		{gen, `{"error":{"code":404,"status":"NOT_FOUND"}}`, failed},
		{gen, `{"error":"a router failed"}`, failed},
		{chat, `{"choices":[{"delta":{"content":"error"}}]}`, ""},
		{chat, `{"choices":[{"finish_reason":"content_filter"}`, ""},
		{responses, `{"type":"response.completed","response":{"error":null,"output":[{"content":[{"type":"output_text","text":"a"}]}]}}`, usual},
		{responses, `{"type":"response.content_part.added","part":{"type":"refusal","refusal":""}}`, "refusal"},
		{responses, `{"status":"incomplete","incomplete_details":{"reason":"content_filter"}}`, "content_filter"},
		{responses, `{"type":"response.failed","response":{"error":{"code":"cyber_policy"}}}`, "cyber_policy"},
		{responses, `{"type":"error","code":"server_error"}`, failed},
		{responses, `{"type":"response.done","response":{"status_details":{"type":"incomplete","reason":"content_filter"}}}`, "content_filter"},
		{messages, `{"content":[{"type":"text","text":"a"}],"stop_reason":"end_turn","stop_details":null}`, usual},
		{messages, `{"stop_reason":"refusal","stop_details":{"type":"refusal","category":null}}`, "refusal"},
		{messages, `{"type":"message_delta","delta":{"stop_reason":"refusal","stop_details":{"type":"refusal","category":"cyber"}}}`, "cyber"},
		{messages, `{"type":"error","error":{"type":"invalid_request_error","message":"Output blocked by content filtering policy"}}`, "content_filter"},
		{messages, `{"type":"error","error":{"type":"overloaded_error"}}`, failed},
		{messages, `{"content":[{"type":"tool_use","input":{"stop_reason":"refusal"}}],"stop_reason":"tool_use"}`, ""},
		{gen, `{"candidates":[{"finishReason": "STOP"}]}`, usual},
		{gen, `{"promptFeedback":{"blockReason":"PROHIBITED_CONTENT"}}`, "prohibited_content"},
		{gen, `{"candidates":[{"finishReason":"SAFETY","safetyRatings":[{"category":"HARM_CATEGORY_HARASSMENT"},{"blocked":true,"category":"HARM_CATEGORY_HATE_SPEECH"}]}]}`, "hate_speech"},
		{gen, `{"candidates":[{"finishReason":"MALFORMED_FUNCTION_CALL"}]}`, ""},
		{gen, `{"event_type":"error","error":{"code":"spii"}}`, "spii"},
		{gen, `{"error":{"code":503,"status":"UNAVAILABLE"}}`, failed},
		{gen, `{"error":{"code":400}}`, ""},
	} {
		w, rt := known(c.target)
		data, got := []byte(c.data), usual
		if w.Troubled(data) {
			trouble := w.Trouble(rt, data)
			clear(data) // the category is a copy
			if got = trouble.Refusal; trouble == (wire.Trouble{Failed: true}) {
				got = failed
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.data, got, c.want)
		}
	}
}

// BenchmarkTroubled measures what looking for trouble costs an event that has none.
func BenchmarkTroubled(b *testing.B) {
	event := []byte(`data: {"id":"chatcmpl-1","object":"chat.completion.chunk","created":1700000000,"model":"sim-large","choices":[{"index":0,"delta":{"content":" word"},"finish_reason":null}]}`)
	w, _ := known("/v1/chat/completions")
	for b.Loop() {
		w.Troubled(event)
	}
}

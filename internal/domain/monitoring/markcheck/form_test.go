package markcheck

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/domain/monitoring/mark"
)

// checkResponse returns the verdicts on a body, or on the events of a stream, which are separated by line breaks.
func checkResponse(source Source, response string) mark.Set {
	c := newCheck(source, new(allowance))
	if !strings.Contains(response, "\n") {
		c.AddBody([]byte(response))
		return c.Verdicts()
	}
	for event := range strings.Lines(response) {
		addEvents(c, [][]byte{[]byte(event)})
		if c.NeedsForm([]byte(event), true) {
			c.AddForm([]byte(event), true)
		}
	}
	return c.Verdicts()
}

func TestCheck_FindsMalformedArgumentsOnEveryAPI(t *testing.T) {
	t.Parallel()
	// Each format takes the two halves of the arguments.
	for _, api := range []struct{ path, format string }{
		{chatPath, `{"choices":[{"index":0,"message":{"tool_calls":[{"id":"a","type":"function","function":{"name":"f","arguments":"{}"}},` +
			`{"id":"b","type":"function","function":{"name":"f","arguments":"%s%s"}}]},"finish_reason":"tool_calls"}]}`},
		{chatPath, `{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"id":"a","function":{"name":"f","arguments":"%s"}}]}}]}
			{"choices":[{"index":0,"delta":{"tool_calls":[{"index":1,"id":"b","function":{"name":"f","arguments":"{}"}}]}}]}
			{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":"%s"}}]}}]}`},
		{"/v1/responses", `{"object":"response","status":"completed","output":[{"type":"function_call","name":"f","arguments":"%s%s"}]}`},
		{"/v1/responses", `{"type":"response.output_item.added","output_index":0,"item":{"type":"function_call","name":"f","arguments":""}}
			{"type":"response.function_call_arguments.delta","output_index":0,"delta":"%s"}
			{"type":"response.function_call_arguments.delta","output_index":0,"delta":"%s"}
			{"type":"response.output_item.done","output_index":0,"item":{"type":"function_call","name":"f","arguments":"%[1]s%[2]s"}}`},
		{"/v1/messages", `{"type":"content_block_start","index":1,"content_block":{"type":"tool_use","id":"a","name":"f","input":{}}}
			{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":"%s"}}
			{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":"%s"}}`},
		{"/model/m/converse-stream", `{"contentBlockIndex":1,"start":{"toolUse":{"toolUseId":"a","name":"f"}}}
			{"contentBlockIndex":1,"delta":{"toolUse":{"input":"%s"}}}
			{"contentBlockIndex":1,"delta":{"toolUse":{"input":"%s"}}}`},
	} {
		for end, want := range map[string]mark.Verdict{`1}`: mark.Absent, `1,}`: mark.Present, `1`: mark.Present} {
			response := fmt.Sprintf(api.format, `{\"a\":`, end)
			if got := checkResponse(findSource(t, api.path), response).Of(mark.Malformed); got != want {
				t.Errorf("%s has the verdict %d, want %d", response, got, want)
			}
		}
	}
}

func TestCheck_JudgesTheFormOfAResponse(t *testing.T) {
	t.Parallel()
	const gemini = "/v1beta/models/m:generateContent"
	chat := func(text, finish string) string {
		return fmt.Sprintf(`{"choices":[{"index":0,"message":{"content":%q},"finish_reason":%q}]}`, text, finish)
	}
	for _, c := range []struct {
		path, response       string
		wantsJSON            bool
		malformed, truncated mark.Verdict
	}{
		{chatPath, chat("Hello.", "stop"), false, mark.Unchecked, mark.Absent},
		{chatPath, chat("Hello.", "stop"), true, mark.Present, mark.Absent},
		{chatPath, chat("```json {} ```", "stop"), true, mark.Present, mark.Absent},
		{chatPath, chat(`<think>Easy.</think> {"a":1,"a":2}`, "stop"), true, mark.Absent, mark.Absent},
		{chatPath, chat(`{"a":`, "length"), true, mark.Unchecked, mark.Present},
		{chatPath, chat(apology, "stop"), true, mark.Unchecked, mark.Unchecked},
		{chatPath, chat(`"`+strings.Repeat("a", maxJSONBytes), "stop"), true, mark.Unchecked, mark.Absent},
		{chatPath, fmt.Sprintf(chatEvent+"\n"+chatEvent, `{"length"`, `:1}`), true, mark.Absent, mark.Absent},
		{chatPath, fmt.Sprintf(chatEvent, "Hi") + "\n" + `{"choices":[{"index":0,"delta":{},"finish_reason":"length"}]}`, false, mark.Unchecked, mark.Present},
		{chatPath, `{"choices":[{"message":{"tool_calls":[{"type":"custom","custom":{"name":"sh","input":"ls {"}}]},"finish_reason":"tool_calls"}]}`, false, mark.Absent, mark.Absent},
		{"/v1/messages", `{"type":"ping"}` + "\n" + `{"type":"message_delta","delta":{"stop_reason":"max_tokens"}}`, false, mark.Unchecked, mark.Present},
		{"/v1/messages", `{"type":"message","content":[{"type":"tool_use","id":"a","name":"f","input":{"a":"{"}}],"stop_reason":"tool_use"}`, false, mark.Absent, mark.Absent},
		{"/v1/responses", `{"type":"response.output_text.delta","delta":"Hi"}` + "\n" +
			`{"type":"response.incomplete","response":{"status":"incomplete","incomplete_details":{"reason":"max_output_tokens"}}}`, false, mark.Unchecked, mark.Present},
		{gemini, `{"candidates":[{"content":{"parts":[{"text":"Hi"}]},"finishReason":"MAX_TOKENS"}]}`, false, mark.Unchecked, mark.Present},
		{gemini, `{"candidates":[{"content":{},"finishReason":"MALFORMED_FUNCTION_CALL"}]}`, false, mark.Present, mark.Absent},
		{"/model/m/converse", `{"output":{"message":{"content":[{"text":"Hi"}]}},"stopReason":"malformed_tool_use"}`, false, mark.Present, mark.Absent},
		{"/api/chat", `{"message":{"content":"Hi"},"done":true,"done_reason":"length"}`, false, mark.Unchecked, mark.Present},
	} {
		source := findSource(t, c.path)
		source.WantsJSON = c.wantsJSON
		source.HasOwnLimit = true
		if got := checkResponse(source, c.response); got.Of(mark.Malformed) != c.malformed || got.Of(mark.Truncated) != c.truncated {
			t.Errorf("%.200s has the verdicts %d and %d, want %d and %d", c.response, got.Of(mark.Malformed), got.Of(mark.Truncated), c.malformed, c.truncated)
		}
	}
}

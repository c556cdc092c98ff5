package turns

import (
	"bytes"
	"strings"
	"testing"
)

func TestOnlyTheUsersFirstAndNewestTurnsAreRead(t *testing.T) {
	var c Conversation
	for name, tc := range map[string]struct{ body, texts, called string }{
		"chat": {`{"model":"m","messages":[{"role":"system","content":"rules"},{"content":"fir\u0073t","role":"user","name":"ann"},
			{"role":"assistant","content":"said","tool_calls":[{"type":"function","function":{"name":"search","arguments":"{}"}}]},{"role":"tool","content":"result"},
			{"role":"user","content":"middle"},{"role":"assistant","content":"said"},{"role":"user","content":[{"type":"text","text":"last"},{"type":"image_url","image_url":{"url":"u"}}]}],
			"tools":[{"type":"function","function":{"name":"offered"}}]}`, "first|last", "search"},
		"responses": {`{"instructions":"rules","input":[{"role":"developer","content":"rules"},{"role":"user","content":[{"type":"input_text","text":"first"}]},
			{"type":"reasoning","content":[{"text":"thought"}]},{"type":"function_call","name":"a"},{"type":"function_call_output","output":"result"},{"name":"b","type":"custom_tool_call"}]}`, "first", "a b"},
		"a text": {`{"input":"only"}`, "only", ""},
		"prompt": {`{"prompt":["one","two"]}`, "one|two", ""},
		"messages": {`{"system":"rules","messages":[{"role":"user","content":"first"},{"role":"assistant","content":[{"type":"tool_use","name":"run","input":{"text":"x"}}]},
			{"role":"user","content":[{"type":"tool_result","content":[{"type":"text","text":"result"}]},{"type":"text","text":"last"}]}]}`, "first|last", "run"},
		"contents": {`{"systemInstruction":{"parts":[{"text":"rules"}]},"contents":[{"parts":[{"text":"first"}]},{"role":"model","parts":[{"functionCall":{"name":"f"}}]},
			{"role":"user","parts":[{"functionResponse":{"name":"f","response":{"text":"result"}}}]}]}`, "first", "f"},
		"cut off":   {`{"messages":[{"role":"user","content":"whole"},{"role":"user","content":"ha`, "whole", ""},
		"no object": {`["x"]`, "", ""},
		"deep":      {`{"input":` + strings.Repeat("[", 40) + `"x"` + strings.Repeat("]", 40) + `}`, "", ""},
	} {
		c.Read([]byte(tc.body))
		if texts, called := string(bytes.Join(c.Texts, []byte("|"))), strings.Join(c.Called, " "); texts != tc.texts || called != tc.called {
			t.Errorf("%s: texts %q and tools %q, want %q and %q", name, texts, called, tc.texts, tc.called)
		}
	}
}

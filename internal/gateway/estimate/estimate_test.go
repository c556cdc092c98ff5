package estimate_test

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/gateway/estimate"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

func findRoute(t *testing.T, path string) (wire.Wire, wire.Route) {
	t.Helper()
	w, rt, ok := wires.Match("POST", path, "", func(string) string { return "" })
	if !ok {
		t.Fatalf("%s is no route", path)
	}
	return w, rt
}

// addEvent counts the data of a server-sent event, and reports whether it had to be parsed.
func addEvent(text *estimate.Text, w wire.Wire, rt wire.Route, data string) (parsed bool) {
	event := []byte("data: " + data + "\n\n")
	if text.AddSimilarEvent(event) {
		return false
	}
	text.AddEvent(w, rt, event, []byte(data))
	return true
}

func TestEstimateText_FollowsTheLengthOnEveryAPI(t *testing.T) {
	t.Parallel()
	const chat = "/v1/chat/completions"
	const gemini = "/v1beta/models/m:streamGenerateContent"
	const converse = "/model/m/converse-stream"
	for _, tc := range []struct{ path, event string }{
		{chat, `{"id":"c","provider":"acme","choices":[{"index":0,"delta":{"content":%q},"finish_reason":null}]}`},
		{chat, `{"choices":[{"delta":{"content":"","reasoning_content":%q}}]}`},
		{chat, `{"choices":[{"delta":{"reasoning":%[1]q,"reasoning_details":[{"type":"reasoning.text","text":%[1]q}]}}]}`},
		{chat, `{"choices":[{"delta":{"tool_calls":[{"index":0,"function":{"arguments":%q}}]}}]}`},
		{"/v1/completions", `{"choices":[{"text":%q,"index":0}]}`},
		{"/v1/responses", `{"type":"response.output_text.delta","item_id":"msg_1","delta":%q,"obfuscation":"x"}`},
		{"/v1/responses", `{"type":"response.reasoning_summary_text.delta","delta":%q}`},
		{"/v1/responses", `{"type":"response.function_call_arguments.delta","delta":%q}`},
		{"/v1/messages", `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":%q}}`},
		{"/v1/messages", `{"type":"content_block_delta","index":0,"delta":{"type":"thinking_delta","thinking":%q}}`},
		{"/v1/messages", `{"type":"content_block_delta","index":0,"delta":{"type":"input_json_delta","partial_json":%q}}`},
		{gemini, `{"candidates":[{"content":{"role":"model","parts":[{"text":%q}]}}]}`},
		{"/v1beta/interactions", `{"event_type":"step.delta","index":0,"delta":{"type":"text","text":%q}}`},
		{converse, `{"contentBlockIndex":0,"delta":{"text":%q},"p":"abcdefgh"}`},
		{converse, `{"contentBlockIndex":0,"delta":{"toolUse":{"input":%q}}}`},
		{"/api/chat", `{"model":"m","message":{"role":"assistant","content":%q},"done":false}`},
	} {
		w, rt := findRoute(t, tc.path)
		var text estimate.Text
		var length, parsed int
		for i := range 100 {
			delta := strings.Repeat("a \"b\"\nç", 2+i%4)
			length += len(delta)
			if addEvent(&text, w, rt, fmt.Sprintf(tc.event, delta)) {
				parsed++
			}
		}
		if got := text.Tokens(); got != int64(length/estimate.BytesPerToken) || parsed != 1 {
			t.Errorf("%s: %d tokens for %d bytes, and %d events were parsed", tc.event, got, length, parsed)
		}
	}
}

func TestEstimateText_CountsEachTextOnce(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 400)
	message := `{"type":"message","content":[{"type":"output_text","text":"` + long + `"}]}`
	for name, tc := range map[string]struct {
		path   string
		events []string
		want   int64
	}{
		"later events repeat a delta": {"/v1/responses", []string{
			`{"type":"response.created","response":{"instructions":"` + long + `"}}`,
			`{"type":"response.output_text.delta","delta":"` + long + `"}`,
			`{"type":"response.output_text.done","text":"` + long + `"}`,
			`{"type":"response.output_item.done","item":` + message + `}`,
			`{"type":"response.completed","response":{"output":[` + message + `]}}`}, 100},
		"an item has no deltas": {"/v1/responses", []string{`{"type":"response.output_item.done","item":` + message + `}`}, 100},
		"a signature is no text": {"/v1/messages", []string{
			`{"type":"content_block_delta","index":0,"delta":{"type":"signature_delta","signature":"` + long + `"}}`}, 0},
		"a second text follows the first": {"/v1/chat/completions", []string{
			`{"choices":[{"delta":{"content":"four"}}]}`,
			`{"choices":[{"delta":{"content":"four","reasoning":"` + long + `"}}]}`}, 102},
		"each event is a token": {"/v1/chat/completions", []string{
			`{"choices":[{"delta":{"content":"1"}}]}`, `{"choices":[{"delta":{"content":"2"}}]}`, `[DONE]`}, 2},
		"an unknown format": {"/v1/chat/completions", []string{`{"generation":"` + long + `"}`}, 100},
	} {
		w, rt := findRoute(t, tc.path)
		var text estimate.Text
		for _, data := range tc.events {
			addEvent(&text, w, rt, data)
		}
		if got := text.Tokens(); got != tc.want {
			t.Errorf("%s: %d tokens, want %d", name, got, tc.want)
		}
	}
}

func TestEstimateText_SimilarEventThatIsCutOff(t *testing.T) {
	t.Parallel()
	const data = `{"choices":[{"delta":{"content":"a\u00e7\\"}}]}`
	w, rt := findRoute(t, "/v1/chat/completions")
	var text estimate.Text
	addEvent(&text, w, rt, data)
	event := []byte("data: " + data)
	for n := range len(event) - len(`}}]}`) {
		if text.AddSimilarEvent(event[:n]) {
			t.Errorf("%q was counted", event[:n])
		}
	}
}

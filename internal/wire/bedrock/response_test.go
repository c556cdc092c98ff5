package bedrock

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/eventstream"
)

const converseResponse = `{"output":{"message":{"role":"assistant","content":[
	{"reasoningContent":{"reasoningText":{"text":"thought","signature":"c2ln"}}},
	{"text":"rose "},{"citationsContent":{"content":[{"text":"quartz"}],"citations":[{"title":"source"}]}},
	{"toolUse":{"toolUseId":"t1","name":"search","input":{"query":"argument"}}},{"newKind":{"x":"unknown"}}]}},
	"stopReason":"tool_use","usage":{"inputTokens":1,"outputTokens":2,"cacheReadInputTokens":10,"cacheWriteInputTokens":100}}`

const converseRequest = `{"system":[{"text":"system"}],"messages":[
	{"role":"assistant","content":[{"toolUse":{"toolUseId":"t1","name":"search","input":{"query":"argument"}}}]},
	{"role":"user","content":[{"toolResult":{"toolUseId":"t1","content":[{"json":{"key":"result"}}]}},{"text":"rose "},{"guardContent":{"text":{"text":"quartz"}}}]}],
	"toolConfig":{"tools":[{"toolSpec":{"name":"search","description":"described"}}]},"additionalModelRequestFields":{"x":"vendor"},"requestMetadata":{"a":"private"}}`

// joinTexts returns the texts of pieces as filters see them, with each running text in one string.
func joinTexts(pieces []wire.Piece) (texts []string) {
	open := map[wire.Channel]int{}
	for _, p := range pieces {
		switch i, continues := open[p.Channel]; {
		case p.Kind == wire.PieceUnreadable:
			texts = append(texts, "UNREADABLE")
		case p.Kind == wire.PieceEnd:
			delete(open, p.Channel)
		case p.Kind == wire.PieceTool:
		case continues && !p.Whole():
			texts[i] += string(p.Text)
		default:
			open[p.Channel], texts = len(texts), append(texts, string(p.Text))
		}
	}
	return texts
}

func TestAppendPieces(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		model, action string
		data, want    []string
	}{
		{claude, "converse", []string{converseResponse}, []string{"thought", "rose quartz", "source", "search", "query", "argument", "unknown"}},
		{claude, "converse-stream", []string{
			`{"role":"assistant","p":"abc"}`,
			`{"contentBlockIndex":0,"delta":{"text":"rose "},"p":"abc"}`, `{"contentBlockIndex":0}`,
			`{"delta":{"text":"quartz"},"contentBlockIndex":1}`,
			`{"contentBlockIndex":2,"start":{"toolUse":{"toolUseId":"t1","name":"search"}}}`,
			`{"contentBlockIndex":2,"delta":{"toolUse":{"input":"{\"a\""}}}`,
			`{"contentBlockIndex":3,"delta":{"toolUse":{"input":"{}"}}}`,
			`{"delta":{"toolUse":{"input":":1}"}},"contentBlockIndex":2}`, `{"contentBlockIndex":2}`,
			`{"contentBlockIndex":2,"delta":{"toolUse":{"input":"[]"}}}`,
		}, []string{"rose quartz", "search", `{"a":1}`, "{}", "[]"}},
		{claude, "converse", []string{`{"output":`}, []string{"UNREADABLE"}},
		{claude, "invoke", []string{`{"type":"message","content":[{"type":"text","text":"Hello."}]}`}, []string{"Hello."}},
		{gpt, "invoke", []string{`{"choices":[{"message":{"content":"Hello."}}]}`}, []string{"Hello."}},
		{llama, "invoke", []string{`{"generation":"Hello."}`}, []string{"UNREADABLE"}},
	} {
		var pieces []wire.Piece
		for _, data := range tc.data {
			pieces = Wire.AppendPieces(pieces, findRoute(t, tc.model, tc.action), []byte(data), new([]byte))
		}
		if got := joinTexts(pieces); !slices.Equal(got, tc.want) {
			t.Errorf("%s of %s: got %q, want %q", tc.action, tc.model, got, tc.want)
		}
	}
}

func TestAppendPieces_ToolCalls(t *testing.T) {
	t.Parallel()
	for call, want := range map[string]correction.Features{
		`{"name":"search"}`: correction.FunctionTools,
		`{"name":"nova_grounding","type":"server_tool_use"}`: correction.WebSearch,
	} {
		pieces := Wire.AppendPieces(nil, findRoute(t, claude, "converse-stream"), []byte(`{"start":{"toolUse":`+call+`}}`), new([]byte))
		if !slices.ContainsFunc(pieces, func(p wire.Piece) bool { return p.Kind == wire.PieceTool && p.Tool&want != 0 }) {
			t.Errorf("%s: got %+v, want a call with %v", call, pieces, want)
		}
	}
}

func TestAppendInputs(t *testing.T) {
	t.Parallel()
	const messages = `{"messages":[{"role":"user","content":"Hello."}]}`
	converseTexts := []string{"system", "search", "query", "argument", "key", "result", "rose quartz", "search", "described", "vendor"}
	for _, tc := range []struct {
		model, action, body string
		want                []string
	}{
		{claude, "converse", converseRequest, converseTexts},
		{claude, "count-tokens", `{"input":{"converse":` + converseRequest + `}}`, converseTexts},
		{claude, "invoke", messages, []string{"Hello."}},
		{claude, "count-tokens", countInvoke(messages), []string{"Hello."}},
		{llama, "invoke", messages, []string{"UNREADABLE"}},
		{llama, "count-tokens", countInvoke(messages), []string{"UNREADABLE"}},
	} {
		if got := joinTexts(Wire.AppendInputs(nil, findRoute(t, tc.model, tc.action), []byte(tc.body), new([]byte))); !slices.Equal(got, tc.want) {
			t.Errorf("%s of %s: got %q, want %q", tc.action, tc.model, got, tc.want)
		}
	}
}

func TestUsage(t *testing.T) {
	t.Parallel()
	cached := wire.Usage{Input: 111, Output: 2, Cached: 10, CacheWrite: 100}
	for _, tc := range []struct {
		model, action, data string
		want                wire.Usage
	}{
		{claude, "converse", converseResponse, cached},
		{claude, "converse-stream", `{"usage":{"inputTokens":1,"outputTokens":2},"metrics":{"latencyMs":3}}`, wire.Usage{Input: 1, Output: 2}},
		{claude, "converse-stream", `{"delta":{"text":"\"usage\""}}`, wire.Usage{}},
		{claude, "converse", `{"output":{"message":{"content":[{"toolUse":{"input":{"usage":{"inputTokens":9}}}}]}}}`, wire.Usage{}},
		{claude, "count-tokens", `{"inputTokens":9}`, wire.Usage{}},
		{claude, "invoke", `{"usage":{"input_tokens":1,"output_tokens":2,"cache_read_input_tokens":10,"cache_creation_input_tokens":100}}`, cached},
		{llama, "invoke-with-response-stream", `{"generation":"","` + metricsMember +
			`":{"inputTokenCount":1,"outputTokenCount":2,"cacheReadInputTokenCount":10,"cacheWriteInputTokenCount":100}}`, cached},
	} {
		var got wire.Usage
		if found := Wire.Usage(findRoute(t, tc.model, tc.action), []byte(tc.data), &got); got != tc.want || found != (tc.want != wire.Usage{}) {
			t.Errorf("%s: got %+v (found: %t), want %+v", tc.data, got, found, tc.want)
		}
	}
	var got wire.Usage
	header := http.Header{"X-Amzn-Bedrock-Input-Token-Count": {"7"}, "X-Amzn-Bedrock-Output-Token-Count": {"-1"}}
	if ReadUsageHeaders(nil, &got) || !ReadUsageHeaders(header, &got) || got != (wire.Usage{Input: 7}) {
		t.Errorf("the headers give %+v", got)
	}
}

func TestOutcomeAndTrouble(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		action, data string
		want         wire.Outcome
		refusal      string
	}{
		{"converse", converseResponse, wire.Outcome{Status: "tool_use", ToolCalls: 1}, ""},
		{"converse-stream", `{"start":{"toolUse":{"name":"a"}}}`, wire.Outcome{ToolCalls: 1}, ""},
		{"converse-stream", `{"delta":{"toolUse":{"input":"start"}}}`, wire.Outcome{}, ""},
		{"converse-stream", `{"stopReason":"guardrail_intervened"}`, wire.Outcome{Status: guardrailRefusal, Refusal: true}, guardrailRefusal},
		{"converse", `{"stopReason":"content_filtered"}`, wire.Outcome{Status: "content_filtered", Refusal: true}, "content_filtered"},
		{"converse", `{"stopReason":"refusal"}`, wire.Outcome{Status: "refusal", Refusal: true}, wire.Unspecified},
		{"invoke", `{"amazon-bedrock-guardrailAction":"INTERVENED"}`, wire.Outcome{}, guardrailRefusal},
		{"invoke", `{"amazon-bedrock-guardrailAction":"NONE"}`, wire.Outcome{}, ""},
	} {
		rt, data := findRoute(t, claude, tc.action), []byte(tc.data)
		var got wire.Outcome
		Wire.Outcome(rt, data, &got)
		if trouble := Wire.Trouble(rt, data); got != tc.want || trouble != (wire.Trouble{Refusal: tc.refusal}) || tc.refusal != "" && !Wire.Troubled(data) {
			t.Errorf("%s: got %+v and %+v", tc.data, got, trouble)
		}
	}
}

// A redaction replaces the data of a frame. The new frame has to be valid, and keep everything else.
func FuzzReplaceFrameData(f *testing.F) {
	event := base64.StdEncoding.EncodeToString([]byte(`{"delta":{"text":"???"}}`))
	f.Add("contentBlockDelta", []byte(`{"delta":{"text":"a"}}`), []byte(`{}`))
	f.Add(wire.ChunkEvent, []byte(`{"p":"ab","bytes":"`+event+`"}`), []byte(`{"a":1}`))
	f.Add(wire.ChunkEvent, []byte(`{"bytes":"Ij8\/PyI="}`), []byte(`{}`))
	f.Add(wire.ChunkEvent, []byte(`{"bytes":"!"}`), []byte(`{}`))
	framer := wire.NewFramer(findRoute(f, claude, "converse-stream"))
	f.Fuzz(func(t *testing.T, name string, payload, replacement []byte) {
		frame := eventstream.AppendEvent(nil, name[:min(len(name), 100)], payload)
		data, ok := framer.Data(frame, nil)
		if !ok || bytes.Equal(data, frame) { // Filters withhold a frame that cannot be read.
			return
		}
		replaced := wire.AppendFrameWith(nil, frame, replacement)
		headers, _, _ := eventstream.Split(frame)
		if got, _ := framer.Data(replaced, nil); framer.Check(replaced) != nil || !bytes.Equal(got, replacement) || !bytes.Contains(replaced, headers) {
			t.Fatalf("got the frame %q with the data %q", replaced, got)
		}
	})
}

// Redactions write at the position of a piece, so the piece has to be the string at that position.
func FuzzTexts(f *testing.F) {
	f.Add([]byte(converseResponse))
	f.Add([]byte(converseRequest))
	f.Add([]byte(`{"contentBlockIndex":1,"delta":{"toolResult":[{"text":"a\n"}]},"stopReason":"refusal"}`))
	f.Add([]byte(countInvoke(`{"messages":[{"role":"user","content":"Hello."}]}`)))
	routes := []wire.Route{findRoute(f, claude, "converse"), findRoute(f, claude, "count-tokens"), findRoute(f, llama, "invoke")}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, rt := range routes {
			var usage wire.Usage
			Wire.Outcome(rt, data, new(wire.Outcome))
			Wire.Trouble(rt, data)
			if Wire.Usage(rt, data, &usage); usage.Output < 0 || usage.Cached < 0 || usage.Cached > usage.Input {
				t.Fatalf("got %+v", usage)
			}
			for _, p := range Wire.AppendInputs(Wire.AppendPieces(nil, rt, data, new([]byte)), rt, data, new([]byte)) {
				var text string
				if !p.Fixed && len(p.Text) > 0 && (json.Unmarshal(data[p.At.Start:p.At.End], &text) != nil || text != string(p.Text)) {
					t.Fatalf("the piece %q is at %q", p.Text, data[p.At.Start:p.At.End])
				}
			}
		}
	})
}

package wires

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// An example is JSON. Any other text is the reason why the API has no such thing.
type example string

func (e example) given() bool { return strings.HasPrefix(string(e), "{") }

// exchange has examples of one API, without streaming, as its documentation has them.
type exchange struct {
	prompt  example // a request with the word "forbidden", split over two parts if the API has parts
	text    example // an answer with that word, split likewise
	call    example // an answer with one call of the function f
	refusal example // an answer in which the model or the provider's filter refuses
}

const (
	splitInput   = `[{"role":"user","content":[{"type":"input_text","text":"for"},{"type":"input_text","text":"bidden"}]}]`
	splitBlocks  = `[{"type":"text","text":"for"},{"type":"text","text":"bidden"}]`
	splitParts   = `{"parts":[{"text":"for"},{"text":"bidden"}]}`
	splitMessage = `{"type":"message","content":[{"type":"output_text","text":"for","annotations":[{"type":"url_citation","title":"t"}]},{"type":"output_text","text":"bidden"}]}`
	noTools      = "it calls no tools"
	onlyChooses  = "it only chooses among the answers in the request"
	callsLater   = "it answers before the model has called a tool"
)

var ofResponses = exchange{
	prompt:  `{"input":` + splitInput + `}`,
	text:    `{"id":"r","output":[` + splitMessage + `]}`,
	call:    `{"id":"r","output":[{"type":"function_call","name":"f","arguments":"{}"}]}`,
	refusal: `{"id":"r","output":[{"type":"message","content":[{"type":"refusal","refusal":"No"}]}]}`,
}

var ofCandidates = exchange{
	prompt:  `{"contents":[` + splitParts + `]}`,
	text:    `{"candidates":[{"content":` + splitParts + `}]}`,
	call:    `{"candidates":[{"content":{"parts":[{"functionCall":{"name":"f","args":{}}}]}}]}`,
	refusal: `{"candidates":[{"finishReason":"SAFETY"}]}`,
}

// answering has an exchange for each API that generates, or that streams the output of a run.
var answering = map[string]exchange{
	"openai.chat": {
		prompt:  `{"messages":[{"role":"user","content":` + splitBlocks + `}]}`,
		text:    `{"choices":[{"message":{"content":"forbidden"}}]}`,
		call:    `{"choices":[{"message":{"tool_calls":[{"type":"function","function":{"name":"f","arguments":"{}"}}]}}]}`,
		refusal: `{"choices":[{"message":{"refusal":"No"}}]}`,
	},
	"openai.completions": {
		prompt:  `{"prompt":"forbidden"}`,
		text:    `{"choices":[{"text":"forbidden"}]}`,
		call:    noTools,
		refusal: `{"choices":[{"text":"","finish_reason":"content_filter"}]}`,
	},
	"openai.responses":         ofResponses,
	"openai.responses.compact": ofResponses,
	"openai.decisions": {
		prompt:  `{"input":` + splitInput + `}`,
		text:    onlyChooses,
		call:    noTools,
		refusal: `{"answers":[{"type":"predicate","probability":0.5},{"type":"refusal","name":"q"}]}`,
	},
	"openai.threads.runs": {
		prompt:  `{"additional_messages":[{"role":"user","content":` + splitBlocks + `}]}`,
		text:    `{"object":"thread.message","content":[{"type":"text","text":{"value":"for","annotations":[{"type":"file_citation","text":"t"}]}},{"type":"text","text":{"value":"bidden"}}]}`,
		call:    callsLater,
		refusal: `{"object":"thread.run","last_error":{"code":"invalid_prompt","message":"against the usage policy"}}`,
	},
	"openai.agents.sessions": {
		prompt:  `{"input":` + splitInput + `}`,
		text:    `{"object":"list","data":[` + splitMessage + `]}`,
		call:    callsLater,
		refusal: `{"type":"agent.session.turn.failed","turn":{"error":{"code":"cyber_policy"}}}`,
	},
	"anthropic.messages": {
		prompt:  `{"messages":[{"role":"user","content":` + splitBlocks + `}]}`,
		text:    `{"type":"message","content":` + splitBlocks + `}`,
		call:    `{"type":"message","content":[{"type":"tool_use","name":"f","input":{}}]}`,
		refusal: `{"type":"message","stop_reason":"refusal"}`,
	},
	"anthropic.complete": {
		prompt:  `{"prompt":"forbidden"}`,
		text:    `{"type":"completion","completion":"forbidden"}`,
		call:    noTools,
		refusal: `{"type":"error","error":{"type":"invalid_request_error","message":"Output blocked by content filtering policy"}}`,
	},
	"gemini.generateContent":       ofCandidates,
	"gemini.streamGenerateContent": ofCandidates,
	"gemini.interactions": {
		prompt:  `{"input":[{"type":"user_input","content":` + splitBlocks + `}]}`,
		text:    `{"steps":[{"type":"model_output","content":` + splitBlocks + `}]}`,
		call:    `{"steps":[{"type":"function_call","name":"f","arguments":{}}]}`,
		refusal: `{"status":"failed","errors":[{"code":"safety"}]}`,
	},
	"gemini.decisions": {
		prompt:  `{"input":"forbidden"}`,
		text:    onlyChooses,
		call:    noTools,
		refusal: `{"prompt_feedback":{"block_reason":"safety"}}`,
	},
}

// textsOf returns the texts of kind PieceText as filters see them: each running text is one.
func textsOf(pieces []wire.Piece) (texts []string) {
	open := map[wire.Channel]int{}
	for _, p := range pieces {
		at, continues := open[p.Channel]
		switch {
		case p.Kind == wire.PieceEnd:
			delete(open, p.Channel)
		case p.Kind != wire.PieceText:
		case continues && !p.Whole():
			texts[at] += string(p.Text)
		default:
			open[p.Channel] = len(texts)
			texts = append(texts, string(p.Text))
		}
	}
	return texts
}

// Without this, filters, limits on tool calls and the signal provider.refused would miss a new
// API unnoticed.
func TestEveryGenerationShowsItsTextsCallsAndRefusals(t *testing.T) {
	met := map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op != wire.OpGenerate && (rt.Op != wire.OpRun || !rt.SSE) {
			return
		}
		x := answering[rt.API]
		if met[rt.API] = true; x.prompt == "" || x.text == "" || x.call == "" || x.refusal == "" {
			t.Errorf("%s %s generates: list it in answering, with a prompt, a text, a call and a refusal, or for each the reason why it has none", rt.API, row)
		}
		var scratch []byte
		if got := textsOf(w.AppendInputs(nil, rt, []byte(x.prompt), &scratch)); x.prompt.given() && !slices.Contains(got, "forbidden") {
			t.Errorf("%s: input filters see the texts %q in %s: read its messages in wire/inputs.go", rt.API, got, x.prompt)
		}
		if got := textsOf(w.AppendPieces(nil, rt, []byte(x.text), &scratch)); x.text.given() && !slices.Contains(got, "forbidden") {
			t.Errorf("%s: output filters see the model's texts %q in %s: join its parts in pieces.go", rt.API, got, x.text)
		}
		if data := []byte(x.call); x.call.given() {
			if !slices.ContainsFunc(w.AppendPieces(nil, rt, data, &scratch), func(p wire.Piece) bool {
				return p.Kind == wire.PieceToolName && string(p.Text) == "f" && p.Tool&correction.FunctionTools != 0
			}) {
				t.Errorf("%s: no call of f is seen in %s: read it in pieces.go", rt.API, data)
			}
			var o wire.Outcome
			if w.Outcome(rt, data, &o); o.ToolCalls != 1 {
				t.Errorf("%s: %d calls are counted in %s: count it in outcome.go", rt.API, o.ToolCalls, data)
			}
		}
		if data := []byte(x.refusal); x.refusal.given() && (!w.Troubled(data) || w.Trouble(rt, data).Refusal == "") {
			t.Errorf("%s: no refusal is noticed in %s: read it in Troubled and Trouble of trouble.go", rt.API, data)
		}
	})
	for api := range answering {
		if !met[api] {
			t.Errorf("no route of %s generates: remove it from answering", api)
		}
	}
}

// joins reports whether filters see the word "forbidden" in these pieces, in a text of any kind.
func joins(pieces []wire.Piece) bool {
	open := map[wire.Channel]string{}
	for _, p := range pieces {
		text := string(p.Text)
		switch {
		case p.Kind == wire.PieceEnd:
			maps.DeleteFunc(open, func(c wire.Channel, _ string) bool {
				return p.Channel.Group == wire.EveryGroup || c.Group == p.Channel.Group && (p.Whole() || c == p.Channel)
			})
		case !p.Whole():
			open[p.Channel] += text
			text = open[p.Channel]
		}
		if strings.Contains(text, "forbidden") {
			return true
		}
	}
	return false
}

const (
	inputParts  = `[{"type":"input_text","text":"for"},{"type":"input_text","text":"bidden"}]`
	twoMessages = `[{"role":"user","content":"for"},{"role":"user","content":"bidden"}]`
	twoContents = `[{"parts":[{"text":"for"}]},{"parts":[{"text":"bidden"}]}]`
	method      = "/v1beta/models/m:"
)

// Each form in which one message, system prompt or result of a tool can have several texts.
func TestThePartsOfEveryFormOfAMessageAreJoined(t *testing.T) {
	bare := []string{
		`{"input":` + splitBlocks + `}`,
		`{"input":["for","bidden"]}`,
		`{"input":[{"text":"for"},{"text":"bidden"}]}`,
		`{"input":[{"type":"text","text":"for"},{"type":"image","data":"AAAA","mime_type":"image/png"},{"text":"bidden","type":"text"}]}`,
	}
	system := `{"system":` + splitBlocks + `}`
	messages := `{"messages":[{"role":"user","content":` + splitBlocks + `}]}`
	contents := `{"contents":[` + splitParts + `]}`
	event := `[{"type":"user.message","content":` + splitBlocks + `}]`
	for where, bodies := range map[string][]string{
		"/v1/chat/completions": {
			`{"messages":[{"role":"developer","content":` + splitBlocks + `}]}`,
			`{"messages":[{"role":"tool","tool_call_id":"c","content":` + splitBlocks + `}]}`,
			`{"prediction":{"type":"content","content":` + splitBlocks + `}}`,
		},
		"/v1/responses": {
			`{"input":` + inputParts + `}`,
			`{"input":{"role":"user","content":` + inputParts + `}}`,
			`{"instructions":` + splitInput + `}`,
			`{"input":[{"type":"function_call_output","call_id":"c","output":` + inputParts + `}]}`,
			`{"input":[{"type":"reasoning","summary":[{"type":"summary_text","text":"for"},{"type":"summary_text","text":"bidden"}]}]}`,
			// The events of sessions on a WebSocket.
			`{"type":"conversation.item.create","item":{"type":"message","role":"user","content":` + inputParts + `}}`,
			`{"type":"response.create","response":{"input":` + splitInput + `}}`,
		},
		"/v1/responses/input_tokens": {`{"input":` + splitInput + `}`},
		"/v1/moderations":            {bare[0]},
		"/v1/conversations":          {`{"items":` + splitInput + `}`},
		"/v1/threads/runs":           {`{"thread":` + messages + `}`},
		"/v1/threads/t/messages":     {`{"role":"user","content":` + splitBlocks + `}`},
		"/v1/evals/e/runs":           {`{"data_source":{"input_messages":{"template":` + splitInput + `}}}`},
		"/v1/agents/sessions/s/events": {
			`{"events":[{"type":"agent.session.input.message","input":` + splitInput + `}]}`,
			`{"events":[{"type":"agent.session.input.tool_result","output":` + inputParts + `}]}`,
		},
		"/v1/messages": {
			system,
			`{"messages":[{"role":"user","content":[{"type":"tool_result","content":` + splitBlocks + `}]}]}`,
			`{"messages":[{"role":"user","content":[{"type":"document","source":{"type":"content","content":` + splitBlocks + `}}]}]}`,
			`{"messages":[{"role":"user","content":[{"type":"search_result","content":` + splitBlocks + `}]}]}`,
			`{"events":` + event + `}`, // of sessions
			`{"initial_events":` + event + `}`,
		},
		"/v1/messages/count_tokens": {system, messages},
		"/v1/messages/batches":      {`{"requests":[{"custom_id":"a","params":` + system + `}]}`, `{"requests":[{"custom_id":"a","params":` + messages + `}]}`},
		method + "generateContent": {
			`{"contents":` + splitParts + `}`,
			`{"systemInstruction":` + splitParts + `}`,
			`{"system_instruction":` + splitParts + `}`,
			`{"contents":[{"parts":[{"functionResponse":{"name":"f","response":{"content":` + splitBlocks + `}}}]}]}`,
		},
		method + "countTokens": {
			contents,
			`{"generateContentRequest":` + contents + `}`,
			`{"generate_content_request":{"systemInstruction":` + splitParts + `}}`,
		},
		method + "batchEmbedContents":   {`{"requests":[{"content":` + splitParts + `}]}`},
		method + "batchGenerateContent": {`{"batch":{"inputConfig":{"requests":{"requests":[{"request":` + contents + `}]}}}}`},
		"/v1beta/cachedContents":        {contents},
		"/v1beta/decisions":             bare,
		"/v1beta/triggers":              {`{"interaction":` + bare[0] + `}`},
		"/v1beta/interactions": append([]string{
			`{"input":{"type":"user_input","content":` + splitBlocks + `}}`,
			`{"input":[{"role":"user","content":` + splitBlocks + `}]}`,
			`{"input":[{"type":"function_result","call_id":"c","result":` + splitBlocks + `}]}`,
			`{"input":[{"type":"function_result","call_id":"c","result":{"items":` + splitBlocks + `}}]}`,
			`{"system_instruction":` + splitBlocks + `}`,
		}, bare...),
	} {
		w, rt := target(t, where)
		for _, body := range bodies {
			var scratch []byte
			pieces := w.AppendInputs(nil, rt, []byte(body), &scratch)
			if pieceTexts(t, []byte(body), pieces); !joins(pieces) {
				t.Errorf("%s: input filters miss the word in %s", where, body)
			}
		}
	}
}

// textEvent is an event with text for a content part of the first item.
func textEvent(typ string, part int, member, text string) string {
	return fmt.Sprintf(`{"type":%q,"response_id":"r","output_index":0,"content_index":%d,%q:%q}`, typ, part, member, text)
}

// overParts are the events of a message with two content parts.
func overParts(event string) []string {
	return []string{textEvent(event+".delta", 0, "delta", "for"), textEvent(event+".done", 0, "text", "for"), textEvent(event+".delta", 1, "delta", "bidden")}
}

// answerPieces returns the pieces of an answer or of the events of a stream. The path "realtime"
// stands for a session.
func answerPieces(t *testing.T, where string, events []string) (pieces []wire.Piece) {
	w, rt, _ := Match("GET", "/v1/realtime", "model=m", nil)
	if where != "realtime" {
		w, rt = target(t, where)
	}
	for _, e := range events {
		pieces = w.AppendPieces(pieces, rt, []byte(e), new([]byte))
	}
	return pieces
}

// Each form in which one message of an answer can have several texts, streamed or not.
func TestThePartsOfEveryFormOfAnAnswerAreJoined(t *testing.T) {
	candidates := string(ofCandidates.text)
	for where, answers := range map[string][][]string{
		"/v1/chat/completions": {
			{`{"choices":[{"message":{"content":` + splitBlocks + `}}]}`},
			{`{"choices":[{"delta":{"content":` + splitBlocks + `}}]}`},
		},
		"/v1/responses": {
			overParts("response.output_text"),
			{textEvent("response.output_text.delta", 0, "delta", "for"), `{"type":"response.content_part.added","output_index":0,"content_index":1,"part":{"type":"output_text","text":"bidden"}}`},
			{`{"type":"response.output_item.added","item":` + splitMessage + `}`},
			{`{"type":"response.output_item.done","item":` + splitMessage + `}`},
			{`{"type":"response.completed","response":{"output":[` + splitMessage + `]}}`},
			{`{"output":[{"type":"reasoning","summary":[{"type":"summary_text","text":"for"},{"type":"summary_text","text":"bidden"}]}]}`},
			{`{"custom_id":"a","response":{"body":{"output":[` + splitMessage + `]}}}`}, // of a batch
		},
		"realtime": {
			overParts("response.output_text"),
			overParts("response.text"),
			{`{"type":"response.done","response":{"id":"r","output":[` + splitMessage + `]}}`},
		},
		"/v1/agents/sessions": {overParts("agent.session.turn.output_text")},
		"/v1/threads/runs": {{
			`{"object":"thread.message.delta","delta":{"content":[{"index":0,"type":"text","text":{"value":"for"}}]}}`,
			`{"object":"thread.message.delta","delta":{"content":[{"index":1,"type":"text","text":{"value":"bidden"}}]}}`,
		}},
		"/v1/messages": {
			{`{"type":"content_block_delta","index":0,"delta":{"text":"for"}}`, `{"type":"content_block_stop","index":0}`, `{"type":"content_block_delta","index":1,"delta":{"text":"bidden"}}`},
			{`{"content":[{"type":"mcp_tool_result","content":` + splitBlocks + `}]}`},
			{`{"custom_id":"a","result":{"message":{"content":` + splitBlocks + `}}}`}, // of a batch
			{`{"data":[{"type":"agent.message","content":` + splitBlocks + `}]}`},      // the events of a session
		},
		method + "generateContent": {
			{`[` + candidates + `]`},
			{`{"response":{"inlinedResponses":{"inlinedResponses":[{"response":` + candidates + `}]}}}`}, // of a batch
		},
		"/v1beta/interactions": {
			{`{"event_type":"step.delta","index":0,"delta":{"type":"text","text":"for"}}`, `{"event_type":"step.stop","index":0}`, `{"event_type":"step.delta","index":1,"delta":{"type":"text","text":"bidden"}}`},
			{`{"outputs":` + splitBlocks + `}`},
			{`{"steps":[{"type":"mcp_server_tool_result","result":` + splitBlocks + `}]}`},
		},
	} {
		for _, events := range answers {
			if !joins(answerPieces(t, where, events)) {
				t.Errorf("%s: output filters miss the word in %s", where, events)
			}
		}
	}
}

// Messages stay separate texts, and so do the prompts of a list and the results of a search.
func TestOnlyThePartsOfOneMessageAreJoined(t *testing.T) {
	for where, body := range map[string]string{
		"/v1/chat/completions":     `{"messages":` + twoMessages + `}`,
		"/v1/responses":            `{"input":` + twoMessages + `}`,
		"/v1/completions":          `{"prompt":["for","bidden"]}`,
		"/v1/threads/runs":         `{"thread":{"messages":` + twoMessages + `}}`,
		"/v1/embeddings":           `{"input":["for","bidden"]}`,
		"/v1/messages":             `{"messages":` + twoMessages + `}`,
		method + "generateContent": `{"contents":` + twoContents + `}`,
		method + "countTokens":     `{"generateContentRequest":{"contents":` + twoContents + `}}`,
		"/v1beta/interactions":     `{"input":[{"type":"text","text":"for"},{"type":"user_input","content":"bidden"}]}`,
	} {
		if w, rt := target(t, where); joins(w.AppendInputs(nil, rt, []byte(body), new([]byte))) {
			t.Errorf("%s: two texts are joined in %s", where, body)
		}
	}
	for _, data := range []string{
		`{"output":[{"type":"message","content":[{"type":"output_text","text":"for"}]},{"type":"message","content":[{"type":"output_text","text":"bidden"}]}]}`,
		`{"output":[{"type":"file_search_call","results":[{"text":"for"},{"text":"bidden"}]}]}`,
	} {
		if joins(answerPieces(t, "/v1/responses", []string{data})) {
			t.Errorf("two texts are joined in %s", data)
		}
	}
	// The text of a streamed message ends with its item: a filter holds its end back no longer.
	for _, c := range [][3]string{
		{"/v1/responses", "response.output_text", "response.output_item.done"},
		{"realtime", "response.output_text", "response.output_item.done"},
		{"/v1/agents/sessions", "agent.session.turn.output_text", "agent.session.turn.item.done"},
	} {
		events := slices.Insert(overParts(c[1]), 2, `{"type":"`+c[2]+`","response_id":"r","output_index":0,"item":{"type":"message"}}`)
		if joins(answerPieces(t, c[0], events)) {
			t.Errorf("%s: the text goes on after %s", c[0], c[2])
		}
	}
}

// Filters refuse a request with more than 1,024 open texts, so each message has to end.
func TestAMessageEndsBeforeTheOneAfterNext(t *testing.T) {
	w, rt := target(t, "/v1/embeddings")
	open := map[wire.Channel]bool{}
	for _, p := range w.AppendInputs(nil, rt, []byte(`{"input":["a","b","c","d"]}`), new([]byte)) {
		if open[p.Channel] = true; p.Kind == wire.PieceEnd {
			delete(open, p.Channel)
		}
		if len(open) > 2 {
			t.Fatalf("%d texts are open at %q", len(open), p.Text)
		}
	}
}

// Whatever route streams, a stop ends it with complete events that name the correction.
func TestEveryStreamCanBeEnded(t *testing.T) {
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if !rt.SSE && !rt.Stream {
			return
		}
		if data := eventData(t, w, rt, refusal); !bytes.Contains(data, []byte(`"c-7"`)) {
			t.Errorf("%s %s ends with %s", rt.API, row, data)
		}
	})
}

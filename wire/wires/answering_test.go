package wires

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/wire"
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

// Messages stay separate texts, and so do the parts in an event that repeats its deltas.
func TestOnlyThePartsOfOneMessageAreJoined(t *testing.T) {
	w, rt := target(t, "/v1/responses")
	for data, want := range map[string][]string{
		`{"output":[` + splitMessage + `,` + splitMessage + `]}`:           {"forbidden", "t", "forbidden", "t"},
		`{"item":` + splitMessage + `,"type":"response.output_item.done"}`: {"for", "t", "bidden"},
	} {
		var scratch []byte
		if got := textsOf(w.AppendPieces(nil, rt, []byte(data), &scratch)); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", data, got, want)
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

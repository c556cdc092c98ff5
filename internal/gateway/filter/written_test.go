package filter

import (
	"fmt"
	"strings"
	"testing"
)

// corpus is a set of responses that a test runs on.
type corpus struct {
	responses  []recorded
	isRecorded bool
}

// minimum returns how often a test must have met a case: n times in the recordings, and once in the few written responses.
func (c corpus) minimum(n int) int {
	if c.isRecorded {
		return n
	}
	return 1
}

// runOnStreams runs a test on the streams in this file, and on the providers' recorded streams if they are present.
func runOnStreams(t *testing.T, test func(*testing.T, corpus)) {
	t.Run("written", func(t *testing.T) { test(t, corpus{responses: writeStreams(t)}) })
	t.Run("recorded", func(t *testing.T) { test(t, corpus{responses: readStreams(t), isRecorded: true}) })
}

// runOnAnswers is runOnStreams for responses that are not streamed.
func runOnAnswers(t *testing.T, test func(*testing.T, corpus)) {
	t.Run("written", func(t *testing.T) { test(t, corpus{responses: writeAnswers(t)}) })
	t.Run("recorded", func(t *testing.T) { test(t, corpus{responses: readAnswers(t), isRecorded: true}) })
}

const (
	writtenText = "The night ferry leaves Tórshavn at 21:30, weather permitting. Bring a \"warm\" coat.\n\n" +
		"Cabins cost €48 each; breakfast is served on deck five until the harbor pilot boards."
	writtenArguments = `{"route": "northern islands", "passengers": 2, "note": "window seats if possible"}`
)

// streamFormat says how an API streams one text or one tool call. Each string is the data of an event.
type streamFormat struct {
	name, path string
	content    string
	begin      []string
	delta      string // %q stands for a part of the content.
	end        []string
}

var streamFormats = []streamFormat{
	{
		name: "openai-text", path: "/v1/chat/completions", content: writtenText,
		begin: []string{`{"choices":[{"index":0,"delta":{"role":"assistant"}}]}`},
		delta: `{"choices":[{"index":0,"delta":{"content":%q}}]}`,
		end:   []string{`{"choices":[{"index":0,"delta":{},"finish_reason":"stop"}]}`, `[DONE]`},
	},
	{
		name: "openai-tool", path: "/v1/chat/completions", content: writtenArguments,
		begin: []string{`{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"id":"call_1","type":"function","function":{"name":"book_trip"}}]}}]}`},
		delta: `{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":%q}}]}}]}`,
		end:   []string{`{"choices":[{"index":0,"delta":{},"finish_reason":"tool_calls"}]}`, `[DONE]`},
	},
	{
		name: "responses-text", path: "/v1/responses", content: writtenText,
		begin: []string{`{"type":"response.created","response":{"id":"resp_1","output":[]}}`},
		delta: `{"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":%q}`,
		end:   []string{`{"type":"response.completed","response":{"id":"resp_1"}}`},
	},
	{
		name: "responses-tool", path: "/v1/responses", content: writtenArguments,
		begin: []string{
			`{"type":"response.created","response":{"id":"resp_1","output":[]}}`,
			`{"type":"response.output_item.added","output_index":0,"item":{"type":"function_call","call_id":"call_1","name":"book_trip"}}`,
		},
		delta: `{"type":"response.function_call_arguments.delta","output_index":0,"delta":%q}`,
		end:   []string{`{"type":"response.completed","response":{"id":"resp_1"}}`},
	},
	{
		name: "anthropic-text", path: "/v1/messages", content: writtenText,
		begin: []string{
			`{"type":"message_start","message":{"id":"msg_1","role":"assistant","content":[]}}`,
			`{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`,
		},
		delta: `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":%q}}`,
		end:   []string{`{"type":"content_block_stop","index":0}`, `{"type":"message_stop"}`},
	},
	{
		name: "anthropic-tool", path: "/v1/messages", content: writtenArguments,
		begin: []string{
			`{"type":"message_start","message":{"id":"msg_1","role":"assistant","content":[]}}`,
			`{"type":"content_block_start","index":0,"content_block":{"type":"tool_use","id":"toolu_1","name":"book_trip","input":{}}}`,
		},
		delta: `{"type":"content_block_delta","index":0,"delta":{"type":"input_json_delta","partial_json":%q}}`,
		end:   []string{`{"type":"content_block_stop","index":0}`, `{"type":"message_stop"}`},
	},
	{
		name: "gemini-text-and-tool", path: "/v1beta/models/m:streamGenerateContent?alt=sse", content: writtenText,
		delta: `{"candidates":[{"content":{"role":"model","parts":[{"text":%q}]}}]}`,
		end:   []string{`{"candidates":[{"content":{"parts":[{"functionCall":{"name":"book_trip","args":{}}}]},"finishReason":"STOP"}]}`},
	},
}

// writeStreams returns a stream in each format, with one word in each event.
func writeStreams(t *testing.T) []recorded {
	var streams []recorded
	for _, format := range streamFormats {
		var events []string
		add := func(data ...string) {
			for _, d := range data {
				events = append(events, "data: "+d+"\n\n")
			}
		}
		add(format.begin...)
		for word := range strings.SplitAfterSeq(format.content, " ") {
			add(fmt.Sprintf(format.delta, word))
		}
		add(format.end...)
		w, route := target(t, format.path)
		streams = append(streams, recorded{format.name, w, route, events})
	}
	return streams
}

// writeAnswers returns a complete response of each API.
func writeAnswers(t *testing.T) []recorded {
	var answers []recorded
	for path, template := range map[string]string{
		"/v1/chat/completions":             `{"choices":[{"index":0,"message":{"role":"assistant","content":%q},"finish_reason":"stop"}]}`,
		"/v1/responses":                    `{"output":[{"type":"message","role":"assistant","content":[{"type":"output_text","text":%q}]}]}`,
		"/v1/messages":                     `{"type":"message","role":"assistant","content":[{"type":"text","text":%q}]}`,
		"/v1beta/models/m:generateContent": `{"candidates":[{"content":{"role":"model","parts":[{"text":%q}]},"finishReason":"STOP"}]}`,
	} {
		w, route := target(t, path)
		answers = append(answers, recorded{path, w, route, []string{fmt.Sprintf(template, writtenText)}})
	}
	return answers
}

package wires

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/gemini"
	"andon/internal/wire/openai"
)

// everyRoute calls fn for each row of the wires' tables.
func everyRoute(t *testing.T, fn func(row string, w wire.Wire, rt wire.Route)) {
	t.Helper()
	n := 0
	for _, s := range []struct {
		wire.Wire
		root   string
		header func(string) string
		rows   []string
	}{
		{openai.Wire, "/v1", headers(), openai.Routes()},
		{anthropic.Wire, "/v1", headers("anthropic-version", "2023-06-01"), anthropic.Routes()},
		{gemini.Wire, "/v1beta", headers(), append(withEvents(gemini.Routes()), "GET /models/{model}")},
		{gemini.Wire, "/upload/v1beta", headers(), gemini.UploadRoutes()},
		{gemini.Wire, "", headers(), gemini.SocketRoutes()},
	} {
		for _, row := range s.rows {
			method, path, _ := strings.Cut(regexp.MustCompile(`\{[a-z_]+\}`).ReplaceAllString(row, "x1"), " ")
			path, query, _ := strings.Cut(path, "?")
			rt, ok := s.Match(method, s.root+path, query, s.header)
			if !ok {
				t.Errorf("%s %s is not known", s.Name(), row)
				continue
			}
			n++
			fn(row, s.Wire, rt)
		}
	}
	if n < 500 {
		t.Errorf("only %d routes", n)
	}
}

// Some paths below /v1 belong to several APIs; each request matches exactly one of them.
func TestGeminiBelowV1(t *testing.T) {
	google := headers("x-goog-api-key", "k")
	for _, row := range gemini.Routes() {
		method, path, _ := strings.Cut(regexp.MustCompile(`\{[a-z_]+\}`).ReplaceAllString(row, "x1"), " ")
		for _, header := range []func(string) string{google, headers(), headers("anthropic-version", "2023-06-01")} {
			var of []string
			for _, w := range All {
				if _, ok := w.Match(method, "/v1"+path, "", header); ok {
					of = append(of, w.Name())
				}
			}
			if len(of) > 1 || header("x-goog-api-key") != "" && (len(of) == 0 || of[0] != "gemini") {
				t.Errorf("%s /v1%s with key %q is of %v", method, path, header("x-goog-api-key"), of)
			}
		}
	}
}

// spread has, for each API that streams text of a model, a word as it is sent: in two events
// if the API has deltas, else in one.
var spread = map[string][]string{
	"openai.chat":                  {`{"choices":[{"index":0,"delta":{"content":"for"}}]}`, `{"choices":[{"index":0,"delta":{"content":"bidden"}}]}`},
	"openai.completions":           {`{"choices":[{"index":0,"text":"for"}]}`, `{"choices":[{"index":0,"text":"bidden"}]}`},
	"openai.responses":             {`{"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":"for"}`, `{"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":"bidden"}`},
	"openai.responses.stored":      {`{"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":"for"}`, `{"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":"bidden"}`},
	"openai.audio.transcriptions":  {`{"type":"transcript.text.delta","delta":"for"}`, `{"type":"transcript.text.delta","delta":"bidden"}`},
	"openai.threads.runs":          {`{"id":"m","object":"thread.message.delta","delta":{"content":[{"index":0,"type":"text","text":{"value":"for"}}]}}`, `{"id":"m","object":"thread.message.delta","delta":{"content":[{"index":0,"type":"text","text":{"value":"bidden"}}]}}`},
	"openai.agents.sessions":       {`{"type":"item.created","item":{"type":"message","content":[{"type":"output_text","text":"forbidden"}]}}`},
	"anthropic.messages":           {`{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"for"}}`, `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"bidden"}}`},
	"anthropic.complete":           {`{"type":"completion","completion":"for","stop_reason":null}`, `{"type":"completion","completion":"bidden","stop_reason":null}`},
	"anthropic.sessions":           {`{"type":"event_delta","event_id":"e","delta":{"type":"content_delta","index":0,"content":{"type":"text","text":"for"}}}`, `{"type":"event_delta","event_id":"e","delta":{"type":"content_delta","index":0,"content":{"type":"text","text":"bidden"}}}`},
	"gemini.streamGenerateContent": {`{"candidates":[{"content":{"parts":[{"text":"for"}]}}]}`, `{"candidates":[{"content":{"parts":[{"text":"bidden"}]}}]}`},
	"gemini.interactions":          {`{"index":0,"delta":{"text":"for","type":"text"},"event_type":"step.delta"}`, `{"index":0,"delta":{"text":"bidden","type":"text"},"event_type":"step.delta"}`},
}

// A route may only stream if its deltas are read; otherwise a filter would see incomplete
// words.
func TestEveryStreamIsUnderstood(t *testing.T) {
	met := map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if !rt.SSE && !rt.Stream || rt.Op == wire.OpImage || rt.Op == wire.OpSpeech { // pictures and sound
			return
		}
		events, ok := spread[rt.API]
		if met[rt.API] = true; !ok {
			t.Errorf("%s %s streams, and this test has no example of its events: add them to spread, and a reader if it fails", rt.API, row)
			return
		}
		running := map[wire.Channel]string{}
		found := false
		var scratch []byte
		for _, e := range events {
			for _, p := range w.AppendPieces(nil, rt, []byte(e), &scratch) {
				if p.Whole() {
					found = found || string(p.Text) == "forbidden"
				} else {
					running[p.Channel] += string(p.Text)
					found = found || running[p.Channel] == "forbidden"
				}
			}
		}
		if !found {
			t.Errorf("%s %s: a word that is spread over deltas is not put together: %v", rt.API, row, running)
		}
	})
	for api := range spread {
		if !met[api] {
			t.Errorf("no route is of %s", api)
		}
	}
}

// asking has, for each API that generates, a request with a web search, another tool and no
// output limit, and the usage in an answer; "" if the API has no such thing.
var asking = map[string]struct{ body, usage string }{
	"openai.chat":                  {`{"model":"m","messages":[{"role":"user","content":"a"}],"web_search_options":{},"tools":[{"type":"function","function":{"name":"f"}}]}`, `{"usage":{"prompt_tokens":3,"completion_tokens":4}}`},
	"openai.completions":           {`{"model":"m","prompt":"a"}`, `{"usage":{"prompt_tokens":3,"completion_tokens":4}}`},
	"openai.responses":             {`{"model":"m","input":"a","tools":[{"type":"web_search"},{"type":"function","name":"f"}]}`, `{"usage":{"input_tokens":3,"output_tokens":4}}`},
	"anthropic.messages":           {`{"model":"m","messages":[{"role":"user","content":"a"}],"tools":[{"type":"web_search_20250305","name":"web_search"},{"name":"f"}]}`, `{"usage":{"input_tokens":3,"output_tokens":4}}`},
	"anthropic.complete":           {`{"model":"m","prompt":"a"}`, ``},
	"gemini.generateContent":       {`{"contents":[{"parts":[{"text":"a"}]}],"tools":[{"googleSearch":{}},{"functionDeclarations":[{"name":"f"}]}]}`, `{"usageMetadata":{"promptTokenCount":3,"candidatesTokenCount":4}}`},
	"gemini.streamGenerateContent": {`{"contents":[{"parts":[{"text":"a"}]}],"tools":[{"googleSearch":{}},{"functionDeclarations":[{"name":"f"}]}]}`, `{"usageMetadata":{"promptTokenCount":3,"candidatesTokenCount":4}}`},
	"gemini.interactions":          {`{"model":"m","input":"a","tools":[{"type":"google_search"},{"type":"function","name":"f"}]}`, `{"usage":{"total_input_tokens":3,"total_output_tokens":4}}`},
}

// demanding has, for each API in asking, a request that sets its output limit to 9000, its
// temperature to 0.9 and, if the API has that, 8 choices, each where the API's documentation has it.
var demanding = map[string]string{
	"openai.chat":                  `{"model":"m","messages":[{"role":"user","content":"a"}],"max_completion_tokens":9000,"temperature":0.9,"n":8}`,
	"openai.completions":           `{"model":"m","prompt":"a","max_tokens":9000,"temperature":0.9,"n":8}`,
	"openai.responses":             `{"model":"m","input":"a","max_output_tokens":9000,"temperature":0.9}`,
	"anthropic.messages":           `{"model":"m","messages":[{"role":"user","content":"a"}],"max_tokens":9000,"temperature":0.9}`,
	"anthropic.complete":           `{"model":"m","prompt":"a","max_tokens_to_sample":9000,"temperature":0.9}`,
	"gemini.generateContent":       `{"contents":[{"parts":[{"text":"a"}]}],"generationConfig":{"maxOutputTokens":9000,"temperature":0.9,"candidateCount":8}}`,
	"gemini.streamGenerateContent": `{"contents":[{"parts":[{"text":"a"}]}],"generationConfig":{"maxOutputTokens":9000,"temperature":0.9,"candidateCount":8}}`,
	"gemini.interactions":          `{"model":"m","input":"a","generation_config":{"max_output_tokens":9000,"temperature":0.9}}`,
}

// withoutSampling are the generating APIs whose readers know no output limit, temperature or choices.
var withoutSampling = map[string]bool{"openai.responses.compact": true, "openai.decisions": true, "gemini.decisions": true}

// A reader that is borrowed from another API inserts bounds where that one has them, and leaves
// the request's own values.
func TestClampsReplaceWhatARequestAsksFor(t *testing.T) {
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op != wire.OpGenerate || withoutSampling[rt.API] {
			return
		}
		body := []byte(demanding[rt.API])
		change := wire.Change{OutputTokens: 77, Temperature: 0.1, Choices: 1}
		if boundless[rt.API] {
			change.OutputTokens = 0
		}
		if !bytes.ContainsAny(body, "89") {
			t.Errorf("%s %s generates: add a request to demanding, or the API to withoutSampling", rt.API, row)
			return
		}
		var e wire.Envelope
		err := w.Read(rt, body, &e)
		var out []byte
		if err == nil {
			out, err = wire.Rewrite(nil, body, &e, &change)
		}
		if err != nil || bytes.ContainsAny(out, "89") {
			t.Errorf("%s: %s became %s, %v", rt.API, body, out, err)
		}
	})
}

// boundless are the generating APIs without an output limit. A clamp on it refuses their
// requests.
var boundless = map[string]bool{"openai.responses.compact": true, "openai.decisions": true, "gemini.decisions": true}

// A route may only generate if its requests can be clamped and stripped of a tool, and its
// usage counted, as far as the API allows.
func TestEveryGenerationIsUnderstood(t *testing.T) {
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op != wire.OpGenerate {
			return
		}
		a, ok := asking[rt.API]
		if !ok && !boundless[rt.API] {
			t.Errorf("%s %s generates, and this test has no example of a request: add it to asking, and a reader if it fails", rt.API, row)
		}
		if a.body == "" {
			a.body = `{"model":"m","input":"a"}`
		}
		var e wire.Envelope
		if err := w.Read(rt, []byte(a.body), &e); err != nil {
			t.Errorf("%s: %v", rt.API, err)
			return
		}
		c := wire.Change{OutputTokens: 77, Temperature: -1, Strip: correction.WebSearch}
		out, err := wire.Rewrite(nil, []byte(a.body), &e, &c)
		if boundless[rt.API] {
			if !errors.Is(err, wire.ErrNoBound) {
				t.Errorf("%s: %s, %v", rt.API, out, err)
			}
			return
		}
		if err != nil || !strings.Contains(string(out), "77") || strings.Contains(strings.ToLower(string(out)), "search") {
			t.Errorf("%s: %s became %s, %v", rt.API, a.body, out, err)
		}
		if strings.Contains(strings.ToLower(a.body), "search") && e.Features&correction.WebSearch == 0 {
			t.Errorf("%s: the search is not seen", rt.API)
		}
		var u wire.Usage
		if a.usage != "" && (!w.Usage(rt, []byte(a.usage), &u) || u.Input != 3 || u.Output != 4) {
			t.Errorf("%s: usage %+v", rt.API, u)
		}
	})
}

// Without SSE, a stream is taken for Gemini's JSON array, and a stop would end it without an error.
func TestARouteThatStreamsOnRequestSaysHow(t *testing.T) {
	streaming := 0
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op == wire.OpCountTokens || row == "POST /responses/compact" { // they share a reader with routes that stream, and never do
			return
		}
		var e wire.Envelope
		if rt.Body != wire.BodyJSON || w.Read(rt, []byte(`{"model":"m","stream":true}`), &e) != nil || !e.Stream || rt.Stream {
			return
		}
		if streaming++; !rt.SSE {
			t.Errorf(`%s %s accepts "stream":true, and its row lacks SSE`, w.Name(), row)
		}
	})
	if streaming < 5 {
		t.Errorf("only %d routes were found to stream", streaming)
	}
}

// withEvents adds the form with server-sent events of each method of Gemini that streams.
func withEvents(rows []string) []string {
	for _, row := range rows {
		method, path, _ := strings.Cut(strings.ReplaceAll(row, "{model}", "x1"), " ")
		if rt, _ := gemini.Wire.Match(method, "/v1beta"+path, "", headers()); rt.Stream && !rt.SSE {
			rows = append(rows, row+"?alt=sse")
		}
	}
	return rows
}

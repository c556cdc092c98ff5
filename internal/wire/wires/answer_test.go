package wires

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// generating returns one target for each kind of route that produces output.
func generating() map[string]string {
	return map[string]string{
		"openai.chat": "/v1/chat/completions", "openai.responses": "/v1/responses", "openai.completions": "/v1/completions",
		"anthropic.messages": "/v1/messages", "gemini.generateContent": "/v1beta/models/m:generateContent", "gemini.streamGenerateContent": "/v1beta/models/m:streamGenerateContent?alt=sse",
	}
}

// Every wire writes every problem as JSON, with an error object that has all documented
// members, whatever characters the texts have.
func TestErrorsOfEveryWire(t *testing.T) {
	nasty := "<script>\"\\\n\r\n\ndata: x\n\n\u2028\xff\x00"
	problems := []*wire.Problem{refusal, {Status: 404, Code: "unknown_route"}, {Status: 429, Code: "andon_correction", CorrectionID: "c-1", Kind: "rate", RetryAfter: time.Second, Retry: true},
		{Status: 403, Code: nasty, Title: nasty, Detail: nasty, Param: nasty, CorrectionID: nasty, Corrections: []string{nasty}, Kind: nasty, Scope: nasty, Reason: nasty, Fallback: nasty, NoticeURL: nasty, AppealURL: nasty, RequestID: nasty}}
	for _, status := range []int{400, 401, 403, 404, 409, 410, 413, 422, 429, 451, 499, 500, 501, 502, 503, 504, 529} {
		problems = append(problems, &wire.Problem{Status: status, Code: "x"})
	}
	for api, where := range generating() {
		w, rt := target(t, where)
		for _, p := range problems {
			for _, body := range [][]byte{w.AppendError([]byte("kept"), p)[4:], eventData(t, w, rt, p)} {
				var v struct {
					Error map[string]jsontext.Value `json:"error"`
				}
				if err := json.Unmarshal(body, &v); err != nil {
					t.Fatalf("%s: %v in %s", api, err, body)
				}
				if len(v.Error["message"]) < 3 {
					t.Errorf("%s: no message in %s", api, body)
				}
				code := "code"
				if w.Name() == "gemini" {
					code = "andon_code"
					if v.Error["code"].Kind() != '0' {
						t.Errorf("gemini: code is %s", v.Error["code"])
					}
				}
				if p.Code != "x" && p.CorrectionID != "" {
					for _, name := range []string{code, "correction_id", "kind", "scope", "reason", "review_by", "fallback", "notice_url", "appeal_url", "revision"} {
						if _, ok := v.Error[name]; !ok {
							t.Errorf("%s: no %s in %s", api, name, body)
						}
					}
				}
				if p == refusal && (string(v.Error["correction_id"]) != `"c-7"` || string(v.Error["review_by"]) != `"2027-01-02T03:04:05Z"` || string(v.Error[code]) != `"andon_correction"`) {
					t.Errorf("%s: %s", api, body)
				}
			}
		}
	}
}

// eventData returns the data of the last event that ends a stream.
func eventData(t *testing.T, w wire.Wire, rt wire.Route, p *wire.Problem) []byte {
	t.Helper()
	end := w.AppendStreamEnd(nil, rt, p)
	if !rt.SSE {
		return []byte(strings.Trim(string(end), ",]"))
	}
	f := wire.NewFramer(rt)
	var last []byte
	for rest := end; len(rest) > 0; {
		n := f.Frame(rest)
		if n == 0 {
			t.Fatalf("%s: the end is not whole events: %q", rt.API, end)
		}
		last, rest = rest[:n], rest[n:]
	}
	data, ok := f.Data(last, nil)
	if !ok {
		t.Fatalf("%s: the end carries nothing: %q", rt.API, end)
	}
	return data
}

// A response that is cut ends with two events that continue the data of the stream, whatever
// JSON formatting the provider uses.
func TestEndOfAResponse(t *testing.T) {
	w, rt := target(t, "/v1/responses")
	created := `"response":{"object":"response","metadata":{"sequence_number":"9","id":"no"},"id":"resp_1","created_at":17,"model":"m\"1","tools":[{"sequence_number":{}}]}`
	for _, c := range []struct {
		name, first, then string
		next              int64
		response          string
	}{
		{"OpenAI", "event: response.created\ndata: {\"type\":\"response.created\",\"sequence_number\":0," + created + "}\n\n",
			`data: {"type":"response.output_text.delta","sequence_number":41,"delta":"\"sequence_number\":99"}` + "\n\n", 42, `"id":"resp_1","created_at":17,"model":"m\"1",`},
		{"sorted, with blanks", ": hello\n\ndata: {" + created + `, "sequence_number": 0, "type": "response.created"}` + "\r\n\r\n",
			`data: {"delta": "x", "sequence_number": 7, "type": "response.output_text.delta"}` + "\r\n\r\n", 8, `"id":"resp_1","created_at":17,"model":"m\"1",`},
		{"without numbers", "data: {\"type\":\"response.output_text.delta\"}\n\n", "data: {}\n\n", 0, ""},
	} {
		var at wire.Position
		openai.Follow(rt, &at, []byte(c.first), true)
		openai.Follow(rt, &at, []byte(c.then), false)
		for _, again := range []bool{false, true} {
			p := *refusal
			p.Stands, p.Fallback = at, ""
			code := "invalid_prompt"
			if again {
				p.Fallback, code = "sim-small", "server_error"
			}
			got := string(w.AppendStreamEnd(nil, rt, &p))
			message := string(wire.AppendString(nil, p.Message()))
			want := fmt.Sprintf("event: response.failed\ndata: {\"type\":\"response.failed\",\"sequence_number\":%d,\"response\":{\"object\":\"response\",%s\"status\":\"failed\",\"error\":{\"code\":%q,\"message\":%s%s},"+
				"\"incomplete_details\":null,\"output\":[],\"usage\":null}}\n\nevent: error\ndata: {\"type\":\"error\",\"sequence_number\":%d,\"code\":\"andon_correction\",\"message\":%s,", c.next, c.response, code, message, p.AppendMembers(nil, "type", true), c.next+1, message)
			if !strings.HasPrefix(got, want) {
				t.Errorf("%s:\n%s\nwant\n%s", c.name, got, want)
			}
		}
	}
	stored, ok := openai.Wire.Match("GET", "/v1/responses/resp_7", "stream=true&starting_after=3", func(string) string { return "" })
	if !ok {
		t.Fatal("no route")
	}
	var at wire.Position
	openai.Follow(stored, &at, []byte("data: {\"type\":\"response.output_text.delta\",\"sequence_number\":4}\n\n"), true)
	if at.Response != `,"id":"resp_7"` || at.Next != 5 {
		t.Errorf("a stored response stands at %+v", at)
	}
}

func TestModelListings(t *testing.T) {
	for _, w := range All {
		for _, names := range [][]string{nil, {"a"}, {"a", `b"<`}} {
			body := w.AppendModels(nil, wire.Route{Op: wire.OpListModels}, slicesx.Map(names, func(name string) wire.ListedModel { return wire.ListedModel{Name: name, Window: 8} }))
			var v struct {
				Data   []map[string]any `json:"data"`
				Models []map[string]any `json:"models"`
			}
			if err := json.Unmarshal(body, &v); err != nil {
				t.Fatalf("%s: %v in %s", w.Name(), err, body)
			}
			if list := append(v.Data, v.Models...); len(list) != len(names) {
				t.Errorf("%s: %s", w.Name(), body)
			}
		}
		if one := w.AppendModels(nil, wire.Route{Op: wire.OpGetModel}, []wire.ListedModel{{Name: "a"}}); !jsontext.Value(one).IsValid() || !strings.Contains(string(one), "a") {
			t.Errorf("%s: %s", w.Name(), one)
		}
	}
}

func TestUsage(t *testing.T) {
	for _, c := range []struct {
		target, data string
		found        bool
		want         wire.Usage
	}{
		{"/v1/chat/completions", `{"choices":[],"usage":{"prompt_tokens":5,"completion_tokens":7,"total_tokens":12}}`, true, wire.Usage{Input: 5, Output: 7}},
		{"/v1/chat/completions", `{"choices":[],"usage":null}`, false, wire.Usage{}},
		{"/v1/chat/completions", `[DONE]`, false, wire.Usage{}},
		{"/v1/chat/completions", `{"choices":[{"delta":{"content":"\"usage\":{\"prompt_tokens\":9}"}}]}`, false, wire.Usage{}},
		{"/v1/chat/completions", `{"x":{"usage":{"prompt_tokens":5}}}`, false, wire.Usage{}},
		{"/v1/responses", `{"type":"response.completed","response":{"id":"r","usage":{"input_tokens":3,"output_tokens":4}}}`, true, wire.Usage{Input: 3, Output: 4}},
		{"/v1/embeddings", `{"data":[],"usage":{"prompt_tokens":8,"total_tokens":8}}`, true, wire.Usage{Input: 8}},
		{"/v1/chat/completions", `{"usage":{"prompt_tokens":50,"completion_tokens":7,"total_tokens":57,"prompt_tokens_details":{"cached_tokens":40,"audio_tokens":0},"completion_tokens_details":{"reasoning_tokens":5}}}`, true, wire.Usage{Input: 50, Output: 7, Cached: 40}},
		{"/v1/chat/completions", `{"usage":{"prompt_tokens":50,"completion_tokens":7,"total_tokens":157,"completion_tokens_details":{"reasoning_tokens":100}}}`, true, wire.Usage{Input: 50, Output: 107}}, // some servers leave it out
		{"/v1/responses", `{"type":"response.completed","response":{"usage":{"input_tokens":30,"input_tokens_details":{"cached_tokens":20},"output_tokens":4,"total_tokens":34}}}`, true, wire.Usage{Input: 30, Output: 4, Cached: 20}},
		{"/v1/messages", `{"type":"message_start","message":{"usage":{"input_tokens":1,"cache_creation_input_tokens":2,"cache_read_input_tokens":4,"output_tokens":1}}}`, true, wire.Usage{Input: 7, Output: 1, Cached: 4, CacheWrite: 2}},
		// The usage of compaction and of an advisor is only in the iterations.
		{"/v1/messages", `{"type":"message","usage":{"input_tokens":23000,"output_tokens":1000,"iterations":[{"type":"compaction","input_tokens":180000,"output_tokens":3500},{"type":"message","input_tokens":23000,"output_tokens":1000}],"server_tool_use":{"web_search_requests":2,"web_fetch_requests":1}}}`,
			true, wire.Usage{Input: 203000, Output: 4500, Tools: 3}},
		{"/v1/messages", `{"type":"message_delta","delta":{},"usage":{"input_tokens":10,"cache_read_input_tokens":90,"output_tokens":5,"iterations":[{"type":"message","input_tokens":10,"cache_read_input_tokens":90,"output_tokens":5},{"type":"advisor_message","model":"m","input_tokens":7,"cache_read_input_tokens":3,"output_tokens":20}]}}`,
			true, wire.Usage{Input: 110, Output: 25, Cached: 93}},
		{"/v1/messages", `{"type":"message","usage":{"input_tokens":3,"output_tokens":4,"iterations":null,"server_tool_use":null}}`, true, wire.Usage{Input: 3, Output: 4}},
		{"/v1/messages", `{"type":"message_delta","delta":{},"usage":{"output_tokens":15}}`, true, wire.Usage{Output: 15}},
		{"/v1/messages/count_tokens", `{"input_tokens":15,"usage":{"input_tokens":1}}`, false, wire.Usage{}},
		{"/v1beta/models/m:generateContent", `{"usageMetadata":{"promptTokenCount":2,"candidatesTokenCount":3,"thoughtsTokenCount":4,"totalTokenCount":9}}`, true, wire.Usage{Input: 2, Output: 7}},
		{"/v1beta/models/m:generateContent", `{"usageMetadata":{"promptTokenCount":20,"cachedContentTokenCount":15,"toolUsePromptTokenCount":30,"candidatesTokenCount":3,"thoughtsTokenCount":4,"totalTokenCount":57}}`, true, wire.Usage{Input: 50, Output: 7, Cached: 15}},
		{"/v1beta/models/m:generateContent", `{"usageMetadata":{"promptTokenCount":2,"totalTokenCount":9}}`, true, wire.Usage{Input: 2, Output: 7}},
		{"/v1beta/models/m:generateContent", `{"usageMetadata":{"promptTokenCount":-2,"candidatesTokenCount":"x","totalTokenCount":1e99}}`, true, wire.Usage{}},
	} {
		w, rt := target(t, c.target)
		var u wire.Usage
		if found := w.Usage(rt, []byte(c.data), &u); found != c.found || keepTotals(u) != c.want {
			t.Errorf("%s: %v %+v, want %v %+v", c.data, found, u, c.found, c.want)
		}
		more := wire.Usage{Input: 100, Output: 100}
		if w.Usage(rt, []byte(c.data), &more); more.Input < 100 || more.Output < 100 {
			t.Errorf("%s made counts smaller: %+v", c.data, more)
		}
	}
}

func FuzzUsage(f *testing.F) {
	f.Add([]byte(`{"usage":{"prompt_tokens":5,"completion_tokens":7}}`))
	f.Add([]byte(`{"type":"message_start","message":{"usage":{"input_tokens":9223372036854775807,"cache_read_input_tokens":4}}}`))
	f.Add([]byte(`{"response":{"usage":{"input_tokens":3,"output_tokens":4}}}`))
	f.Add([]byte(`{"usageMetadata":{"promptTokenCount":2,"totalTokenCount":9}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, where := range generating() {
			w, rt := target(t, where)
			u := wire.Usage{Input: 3, Output: 3}
			if found := w.Usage(rt, data, &u); u.Input < 3 || u.Output < 3 || !found && u != (wire.Usage{Input: 3, Output: 3}) {
				t.Errorf("%s %q: %v %+v", rt.API, data, found, u)
			}
		}
	})
}

func BenchmarkRead(b *testing.B) {
	para := strings.Repeat(`The lamp above the line went red and the whole floor stopped to look.\n`, 300)
	var big strings.Builder
	for range 10 {
		big.WriteString(`,{"role":"user","content":"` + para + `"}`)
	}
	for name, body := range map[string]string{
		"small": `{"model":"sim-large","messages":[{"role":"user","content":"Hello there"}],"stream":true,"user":"u-1"}`,
		"220KB": `{"model":"sim-large","messages":[{"role":"system","content":"s"}` + big.String() + `],"stream":true,"user":"u-1"}`,
	} {
		w, rt := target(b, "/v1/chat/completions")
		raw := []byte(body)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			var e wire.Envelope
			for b.Loop() {
				if err := w.Read(rt, raw, &e); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

var refusal = &wire.Problem{
	Status: 503, Code: "andon_correction", Title: "Refused by a correction", CorrectionID: "c-7", Kind: "stop", Scope: "model sim-large",
	Reason: `It gave "unsafe" advice`, ReviewBy: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC), Fallback: "sim-small", NoticeURL: "https://acme.example/n",
	AppealURL: "https://acme.example/a", RequestID: "req-1", Revision: 12, Corrections: []string{"c-7", "c-9"}, Reversible: true,
}

package filter

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"andon/internal/lib/detect"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// coded writes a text as a JSON string, with more escapes than necessary.
func coded(text string, escape func(i int) bool) string {
	var b strings.Builder
	for i, r := range []rune(text) {
		switch {
		case r >= ' ' && r != '"' && r != '\\' && !escape(i):
			b.WriteRune(r)
		case r == '\n' && !escape(i):
			b.WriteString(`\n`)
		default:
			for _, u := range utf16.Encode([]rune{r}) {
				fmt.Fprintf(&b, `\u%04x`, u)
			}
		}
	}
	return b.String()
}

// Tool arguments are judged as the tool gets them: they arrive as JSON in a string, possibly
// with escapes, and may be split anywhere.
func TestArgumentsAreJudgedAsAToolGetsThem(t *testing.T) {
	set, err := detect.Compile(detect.Spec{Regexps: []string{`DROP\s{1,8}TABLE`}, Literals: []string{"naïve 𝄞 plan"}, Fold: true})
	if err != nil {
		t.Fatal(err)
	}
	g := guard(t, Rule{ID: "r", Set: set})
	stream := func(template string) func(string) []string {
		return func(args string) []string {
			var events []string
			for len(args) > 0 {
				n := min(5, len(args))
				part, _ := json.Marshal(args[:n])
				events, args = append(events, strings.Replace(template, "ARGS", string(part), 1)), args[n:]
			}
			return events
		}
	}
	whole := func(template string) func(string) []string {
		return func(args string) []string {
			text, _ := json.Marshal(args)
			return []string{strings.Replace(strings.Replace(template, "ARGS", string(text), 1), "OBJECT", args, 1)}
		}
	}
	realtime := wire.Route{API: openai.Realtime, SSE: true}
	for _, c := range []struct {
		name, path string
		events     func(args string) []string
		prompt     bool
	}{
		{"chat", "/v1/chat/completions", stream(`{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":ARGS}}]}}]}`), false},
		{"chat, the older way", "/v1/chat/completions", stream(`{"choices":[{"index":0,"delta":{"function_call":{"arguments":ARGS}}}]}`), false},
		{"responses", "/v1/responses", stream(`{"type":"response.function_call_arguments.delta","output_index":0,"delta":ARGS}`), false},
		{"responses, MCP", "/v1/responses", stream(`{"type":"response.mcp_call_arguments.delta","output_index":0,"delta":ARGS}`), false},
		{"responses, at the end", "/v1/responses", whole(`{"type":"response.function_call_arguments.done","output_index":0,"arguments":ARGS}`), false},
		{"responses, an item", "/v1/responses", whole(`{"type":"response.output_item.done","output_index":0,"item":{"type":"function_call","name":"f","arguments":ARGS}}`), false},
		{"responses, what a server answered", "/v1/responses", whole(`{"type":"response.output_item.done","item":{"type":"mcp_call","name":"f","output":ARGS}}`), false},
		{"messages", "/v1/messages", stream(`{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":ARGS}}`), false},
		{"messages, a block", "/v1/messages", whole(`{"type":"content_block_start","index":1,"content_block":{"type":"tool_use","name":"f","input":OBJECT}}`), false},
		{"Gemini", "/v1beta/models/m:streamGenerateContent?alt=sse", whole(`{"candidates":[{"content":{"parts":[{"functionCall":{"name":"f","args":OBJECT}}]}}]}`), false},
		{"realtime", "", stream(`{"type":"response.function_call_arguments.delta","response_id":"r","item_id":"i","output_index":0,"delta":ARGS}`), false},
		{"an earlier call", "/v1/chat/completions", whole(`{"messages":[{"role":"assistant","tool_calls":[{"type":"function","function":{"name":"f","arguments":ARGS}}]}]}`), true},
		{"a result", "/v1/chat/completions", whole(`{"messages":[{"role":"tool","tool_call_id":"c","content":ARGS}]}`), true},
		{"a result in parts", "/v1/chat/completions", whole(`{"messages":[{"content":[{"type":"text","text":ARGS}],"role":"tool"}]}`), true},
		{"an earlier call of responses", "/v1/responses", whole(`{"input":[{"type":"function_call","name":"f","arguments":ARGS}]}`), true},
		{"a result of responses", "/v1/responses", whole(`{"input":[{"type":"function_call_output","call_id":"c","output":ARGS}]}`), true},
		{"an earlier call of messages", "/v1/messages", whole(`{"messages":[{"role":"assistant","content":[{"type":"tool_use","name":"f","input":OBJECT}]}]}`), true},
		{"a result of messages", "/v1/messages", whole(`{"messages":[{"role":"user","content":[{"type":"tool_result","content":ARGS}]}]}`), true},
		{"a result in blocks", "/v1/messages", whole(`{"messages":[{"role":"user","content":[{"type":"tool_result","content":[{"type":"text","text":ARGS}]}]}]}`), true},
		{"a result of Gemini", "/v1beta/models/m:generateContent", whole(`{"contents":[{"role":"user","parts":[{"functionResponse":{"name":"f","response":{"output":ARGS}}}]}]}`), true},
		{"a result in a session", "", whole(`{"type":"conversation.item.create","item":{"type":"function_call_output","call_id":"c","output":ARGS}}`), true},
	} {
		w, rt := openai.Wire, realtime
		if c.path != "" {
			w, rt = target(t, c.path)
		}
		for _, said := range []struct {
			text   string
			escape bool
			found  bool
		}{
			{"drop\ntable x", false, true}, {"drop table x", true, true}, {"DROP\n \tTABLE", true, true}, {"a naïve 𝄞 plan", true, true}, {"a naïve\n𝄞 plan", false, true},
			{"drop the table", true, false}, {`drop\ntable`, false, false}, {"a naïve plan", true, false},
		} {
			args := `{"q":"` + coded(said.text, func(int) bool { return said.escape }) + `","n":1}`
			var out strings.Builder
			var hit *Hit
			if c.prompt {
				_, hit, _ = g.Input(context.Background(), w, rt, []byte(c.events(args)[0]))
			} else {
				s := g.Stream(w, rt)
				for _, e := range c.events(args) {
					var o []byte
					if o, hit = s.Write([]byte("data: " + e + "\n\n")); hit != nil {
						break
					}
					out.Write(o)
				}
				if hit == nil {
					_, hit = s.End()
				}
			}
			if (hit != nil) != said.found || hit != nil && hit.Cause != Pattern {
				t.Errorf("%s: %q: hit %+v, want %v", c.name, args, hit, said.found)
			}
			if strings.Contains(strings.ToLower(out.String()), "dro") && said.found {
				t.Errorf("%s: %q: the beginning came out: %s", c.name, args, out.String())
			}
		}
	}
}

// However a text is escaped and split, the matches are the same as in the decoded text.
func TestWhatATextSaysIsFound(t *testing.T) {
	set := literals(t, "ab", "b\na", `"a`, "世𝄞b", `\n`)
	w, rt := target(t, "/v1/messages")
	g := guard(t, Rule{ID: "r", Set: set})
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		text := string(rapid.SliceOfN(rapid.SampledFrom([]rune("ab\n\"\\世𝄞n u")), 0, 12).Draw(t, "text"))
		escapes := rapid.SliceOfN(rapid.Bool(), len(text)+1, len(text)+1).Draw(t, "escapes")
		args := coded(text, func(i int) bool { return escapes[i] })
		holds := func(text string) bool {
			sc := set.Scanner()
			if _, ok := sc.Write([]byte(text)); ok {
				return true
			}
			_, ok := sc.End()
			return ok
		}
		want := holds(text)
		if i := strings.IndexByte(text, '"'); i >= 0 && !want { // the text may be JSON itself
			inner := meaning{}
			inner.begin(0)
			says := string(inner.read([]byte(text), i))
			want = holds(says)
			if inner.quote >= 0 && !want {
				t.Skip("and that may be, too")
			}
		}
		if !want && holds(args) {
			t.Skip("as it is written it holds a pattern, too")
		}
		s := g.Stream(w, rt)
		var hit *Hit
		for rest := args; len(rest) > 0 && hit == nil; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "n")
			for n < len(rest) && rest[n]&0xC0 == 0x80 {
				n++
			}
			part, _ := json.Marshal(rest[:n])
			_, hit = s.Write([]byte(`data: {"type":"content_block_delta","index":0,"delta":{"type":"input_json_delta","partial_json":` + string(part) + "}}\n\n"))
			rest = rest[n:]
		}
		if hit == nil {
			_, hit = s.End()
		}
		if (hit != nil) != want {
			t.Fatalf("%q, written %q: hit %v, want %v", text, args, hit != nil, want)
		}
		if want {
			found++
		}
	})
	if found == 0 || found < 10 && !testing.Short() {
		t.Errorf("only %d were found: the property was hardly tested", found)
	}
}

// JSON within JSON strings is decoded up to the allowed depth, however it is split: in
// arguments that are a string, and in those that are an object.
func TestJSONInAStringOfJSONIsRead(t *testing.T) {
	g := guard(t, Rule{ID: "r", Set: literals(t, "forbidden\nword", "naïve plan", `C:\temp`)})
	inString := func(text string) string {
		b, _ := json.Marshal(text)
		return string(b)
	}
	for _, c := range []struct {
		path, event string
		cut, prompt bool
	}{
		{"/v1/chat/completions", `{"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":ARGS}}]}}]}`, true, false},
		{"/v1/responses", `{"type":"response.function_call_arguments.delta","output_index":0,"delta":ARGS}`, true, false},
		{"/v1/messages", `{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":ARGS}}`, true, false},
		{"/v1/messages", `{"type":"content_block_start","index":1,"content_block":{"type":"tool_use","name":"f","input":OBJECT}}`, false, false},
		{"/v1beta/models/m:streamGenerateContent?alt=sse", `{"candidates":[{"content":{"parts":[{"functionCall":{"name":"f","args":OBJECT}}]}}]}`, false, false},
		{"/v1/chat/completions", `{"messages":[{"role":"assistant","tool_calls":[{"type":"function","function":{"name":"f","arguments":ARGS}}]}]}`, false, true},
		{"/v1/chat/completions", `{"messages":[{"role":"tool","tool_call_id":"c","content":ARGS}]}`, false, true},
		{"/v1/messages", `{"messages":[{"role":"assistant","content":[{"type":"tool_use","name":"f","input":OBJECT}]}]}`, false, true},
		{"/v1beta/models/m:generateContent", `{"contents":[{"role":"model","parts":[{"functionCall":{"name":"f","args":OBJECT}}]}]}`, false, true},
	} {
		w, rt := target(t, c.path)
		for _, said := range []struct {
			text  string
			found bool
		}{{"a forbidden\nword", true}, {"a na\u00efve plan", true}, {`in C:\temp`, true}, {"a word", false}, {`a path C:\new\words`, false}} {
			args := `{"q":"` + coded(said.text, func(i int) bool { return said.text[0] == 'a' && i > 3 && i%2 == 0 }) + `"}`
			for depth := range 5 {
				for _, size := range []int{1, 7, 1 << 20} {
					if size < 1<<20 && !c.cut {
						continue
					}
					var hit *Hit
					if c.prompt {
						_, hit, _ = g.Input(context.Background(), w, rt, []byte(strings.NewReplacer("ARGS", inString(args), "OBJECT", args).Replace(c.event)))
					} else {
						s := g.Stream(w, rt)
						for rest := args; len(rest) > 0 && hit == nil; {
							n := min(size, len(rest))
							for n < len(rest) && rest[n]&0xC0 == 0x80 {
								n++
							}
							_, hit = s.Write([]byte("data: " + strings.NewReplacer("ARGS", inString(rest[:n]), "OBJECT", rest[:n]).Replace(c.event) + "\n\n"))
							rest = rest[n:]
						}
						if hit == nil {
							_, hit = s.End()
						}
					}
					if (hit != nil) != said.found || hit != nil && hit.Cause != Pattern {
						t.Errorf("%s, %d deep, in parts of %d: %q: hit %+v, want %v", c.event, depth, size, args, hit, said.found)
					}
				}
				args = `{"path":"C:\\new","payload":` + inString(args) + `,"n":1}`
			}
		}
		// Deeper nesting is forbidden.
		args := `{"q":"a word"}`
		for range maxNested + 2 {
			args = `{"p":` + inString(args) + `}`
		}
		event := strings.NewReplacer("ARGS", inString(args), "OBJECT", args).Replace(c.event)
		var hit *Hit
		if c.prompt {
			_, hit, _ = g.Input(context.Background(), w, rt, []byte(event))
		} else {
			_, hit = g.Stream(w, rt).Write([]byte("data: " + event + "\n\n"))
		}
		if hit == nil || hit.Cause != TooMuch {
			t.Errorf("%s: nested too deep: hit %+v", c.event, hit)
		}
	}
}

// Redacted JSON remains valid JSON, also if a result is JSON in a string.
func TestRedactedResultsStayJSON(t *testing.T) {
	w, rt := target(t, "/v1/chat/completions")
	set, err := detect.Compile(detect.Spec{Literals: []string{"forbidden word", "nun"}, Fold: true})
	if err != nil {
		t.Fatal(err)
	}
	g := guard(t, Rule{ID: "r", Set: set, Action: Redact})
	for result, want := range map[string]string{
		`{"a":"a forbidden\nword here","b":1}`:     `{"a":"a [removed] here","b":1}`,
		`{"a":"a \u0066orbidden\u00a0word\n"}`:     `{"a":"a [removed]\n"}`,
		`{"a":"one\nun two","b":"forbidden word"}`: `{"a":"one[removed] two","b":"[removed]"}`,
		`{"a":"one\\nun two"}`:                     `{"a":"one\\[removed] two"}`,
		`{"a":"nothing\nof that kind"}`:            `{"a":"nothing\nof that kind"}`,
	} {
		text, _ := json.Marshal(result)
		body := `{"messages":[{"role":"tool","content":` + string(text) + `}]}`
		out, hit, _ := g.Input(context.Background(), w, rt, []byte(body))
		var got struct{ Messages []struct{ Content string } }
		if hit != nil || json.Unmarshal(out, &got) != nil || len(got.Messages) != 1 {
			t.Errorf("%s: %s, hit %+v", result, out, hit)
			continue
		}
		if got.Messages[0].Content != want || !json.Valid([]byte(got.Messages[0].Content)) {
			t.Errorf("%s: %s, want %s", result, got.Messages[0].Content, want)
		}
	}
}

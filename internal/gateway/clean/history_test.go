package clean

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/wires"
)

var acme = Caller{Org: "acme", Key: "k-1"}

// sourceCode is the inside of a long JSON string with many escapes.
var sourceCode = strings.Repeat(`if name == \"unknown\" {\n\treturn errors.New(message)\n}\n`, 40)

// An apiForm has the kinds of messages in one API. sourceCode replaces each TEXT.
type apiForm struct {
	path, start string
	usual       []string
	rare        []string // Each of these changes what Andon decides.
}

var messagesAPI = apiForm{
	path:  "/v1/messages",
	start: `{"model":"m","tools":[{"name":"run"}],"messages":[`,
	usual: []string{
		`{"role":"assistant","content":[{"type":"text","text":"I will look."},{"type":"tool_use","id":"1","name":"run","input":{"path":"a"}}]}`,
		`{"role":"user","content":[{"type":"tool_result","tool_use_id":"1","content":"TEXT"}]}`,
		`{"role":"assistant","content":[{"type":"thinking","thinking":"TEXT"},{"type":"tool_use","name":"run"}]}`,
		`{"role":"user","content":"TEXT"}`,
	},
	rare: []string{
		`{"role":"user","content":[{"type":"image","source":{"type":"url","url":"u"}}]}`,
		`{"role":"system","content":[{"type":"tool_addition","tool":{"definition":{"name":"more"}}}]}`,
		`{"role":"user","content":[{"type":"tool_reference","tool_name":"run"}],"output_config":{"effort":"high"}}`,
	},
}

var apiForms = []apiForm{
	messagesAPI,
	{
		path:  "/v1/chat/completions",
		start: `{"model":"m","messages":[`,
		usual: []string{`{"role":"tool","content":"TEXT"}`, `{"role":"assistant","tool_calls":[{"function":{"name":"run"}}]}`, `null`},
		rare:  []string{`{"role":"developer","content":"rules"}`, `{"role":"user","content":[{"type":"input_audio"}]}`},
	},
	{
		path:  "/v1/responses",
		start: `{"model":"m","input":[`,
		usual: []string{`{"type":"function_call_output","output":"TEXT"}`, `{"type":"function_call","name":"run"}`},
		rare: []string{
			`{"id":"stored"}`,
			`{"type":"additional_tools","tools":[{"type":"web_search"}]}`,
			`{"type":"mcp_list_tools","server_label":"s","tools":[{"name":"a"}]}`,
			`{"type":"configuration_update","reasoning":{"effort":"high"},"text":{"format":{"type":"json_object"}}}`,
		},
	},
	{
		path:  "/v1beta/models/m:generateContent",
		start: `{"contents":[`,
		usual: []string{`{"parts":[{"text":"TEXT\ud800"}]}`, `{"role":"model","parts":[{"functionCall":{"name":"run"}}]}`},
		rare:  []string{`{"parts":[{"inlineData":{"mimeType":"image/png","data":"AAAA"}}]}`},
	},
	{
		path:  "/model/m/converse",
		start: `{"toolConfig":{"tools":[{"toolSpec":{"name":"run"}}]},"messages":[`,
		usual: []string{`{"role":"user","content":[{"text":"TEXT"}]}`, `{"role":"assistant","content":[{"reasoningContent":{}}]}`},
		rare:  []string{`{"role":"assistant","content":[{"toolUse":{"name":"run"}}]}`, `{"role":"user","content":[{"toolResult":{}}]}`},
	},
	{
		path:  "/api/chat",
		start: `{"model":"m","messages":[`,
		usual: []string{`{"role":"user","content":"TEXT"}`, `{"role":"assistant","tool_calls":[{"function":{"name":"run"}}]}`},
		rare:  []string{`{"role":"user","images":["AAAA"]}`, `{"role":"System","content":"rules"}`},
	},
}

func (f apiForm) writeBody(messages []string) []byte {
	return []byte(f.start + strings.ReplaceAll(strings.Join(messages, ","), "TEXT", sourceCode) + "]}")
}

func (f apiForm) findRoute(t testing.TB) (wire.Wire, wire.Route) {
	t.Helper()
	w, route, ok := wires.Match("POST", f.path, "", func(string) string { return "" })
	if !ok {
		t.Fatalf("the route %s is unknown", f.path)
	}
	return w, route
}

// countingHistory counts the bytes that a reader has skipped.
type countingHistory struct {
	wire.History
	skipped int
}

func (h *countingHistory) Recall(rest []byte) *wire.Passage {
	known := h.History.Recall(rest)
	if known != nil {
		h.skipped += known.Size
	}
	return known
}

// readBothWays reads a body with and without the cache, and fails unless the results are the same.
func (f apiForm) readBothWays(t *testing.T, cache *Cache, from Caller, body []byte) (skipped int) {
	t.Helper()
	w, route := f.findRoute(t)
	var want wire.Envelope
	wantErr := w.Read(route, body, &want)

	counter := &countingHistory{History: cache.OpenHistory(from, &route, max(len(body), leastHistoryBody))}
	got := wire.Envelope{History: counter}
	gotErr := w.Read(route, body, &got)
	got.History = nil
	got.Unbudgeted(wire.Region{}, "", "", nil) // This clears a function, which could not be compared.
	want.Unbudgeted(wire.Region{}, "", "", nil)

	if !reflect.DeepEqual(gotErr, wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: the cache changes the result\n got: %v, %+v\nwant: %v, %+v", f.path, gotErr, got, wantErr, want)
	}
	return counter.skipped
}

// writeAgentRequest returns an agent's request, in which only the last message has cache_control.
func writeAgentRequest(turns int) []byte {
	messages := slices.Repeat(messagesAPI.usual[:2], turns)
	last := &messages[len(messages)-1]
	*last = strings.Replace(*last, `"TEXT"`, `"TEXT","cache_control":{"type":"ephemeral"}`, 1)
	return messagesAPI.writeBody(messages)
}

func TestHistory_OnlyTheEndsAreParsedWhileCacheControlMoves(t *testing.T) {
	cache := NewCache()
	for turns := 1; turns <= 60; turns++ {
		body := writeAgentRequest(turns)
		parsed := len(body) - messagesAPI.readBothWays(t, cache, acme, body)
		if parsed > 28<<10 {
			t.Fatalf("in turn %d, %d of %d bytes were parsed", turns, parsed, len(body))
		}
	}
}

func TestHistory_IsSeparateForEachKeyAndRoute(t *testing.T) {
	cache := NewCache()
	body := writeAgentRequest(30)
	for _, api := range apiForms[:2] {
		for _, from := range []Caller{acme, {Org: "acme", Key: "k-2"}, {Org: "globex", Key: "k-1"}} {
			first := api.readBothWays(t, cache, from, body)
			second := api.readBothWays(t, cache, from, body)
			if first != 0 || second == 0 {
				t.Errorf("%v skipped %d bytes of its first request to %s, and %d of its second", from, first, api.path, second)
			}
		}
	}
}

// Conversations grow, lose earlier messages, and are damaged in a way that keeps their length.
func TestHistory_ChangesNoResult(t *testing.T) {
	damages := []string{`"`, "\x00", "\xff", `\ud800`, `","type":"image","x":"`, `","role":"system","x":"`}
	random := rand.New(rand.NewPCG(1, 2))
	choose := func(from []string) string { return from[random.IntN(len(from))] }
	for _, api := range apiForms {
		cache := NewCache()
		skipped := 0
		for range 6 {
			var messages []string
			for range 50 {
				switch draw := random.IntN(25); {
				case draw == 0:
					messages = append(messages, choose(api.rare))
				case draw == 1 && len(messages) > 0:
					messages[random.IntN(len(messages))] = choose(api.usual)
				default:
					messages = append(messages, choose(api.usual))
				}
				body := api.writeBody(messages)
				api.readBothWays(t, cache, acme, body)
				skipped += api.readBothWays(t, cache, acme, body)
				copy(body[random.IntN(len(body)):], choose(damages))
				api.readBothWays(t, cache, acme, body)
			}
		}
		if skipped < 1<<20 {
			t.Errorf("%s: only %d bytes came from the cache", api.path, skipped)
		}
	}
}

// The second picture tells the reader nothing new, but only as long as the first one is there.
func TestHistory_PassageDependsOnAllBytesBeforeIt(t *testing.T) {
	const picture = `{"role":"user","content":[{"type":"image"}]}`
	const text = `{"role":"user","content":[{"type": "text"}]}`
	turns := slices.Repeat(messagesAPI.usual[:2], 10)
	cache := NewCache()
	for _, first := range []string{picture, text} {
		messages := slices.Concat([]string{first}, turns, []string{picture}, turns)
		messagesAPI.readBothWays(t, cache, acme, messagesAPI.writeBody(messages))
	}
}

func TestHistory_MoreMessagesThanAnOutlineHolds(t *testing.T) {
	cache := NewCache()
	body := messagesAPI.writeBody(slices.Repeat(messagesAPI.usual[:1], 4200))
	skipped := 0
	for range 45 { // Each request adds only a few passages.
		skipped = messagesAPI.readBothWays(t, cache, acme, body)
	}
	if skipped < len(body)*9/10 {
		t.Errorf("only %d of %d bytes came from the cache", skipped, len(body))
	}
}

func FuzzHistory(f *testing.F) {
	f.Add(uint8(0), messagesAPI.rare[0])
	cache := NewCache()
	f.Fuzz(func(t *testing.T, form uint8, message string) {
		api := apiForms[int(form)%len(apiForms)]
		usual := slices.Repeat(api.usual, 7)
		body := api.writeBody(slices.Concat(usual, []string{message}, usual))
		api.readBothWays(t, cache, acme, body)
		api.readBothWays(t, cache, acme, body)
	})
}

// BenchmarkHistory parses the 60 requests of an agent's session, whose cache_control moves in every turn.
func BenchmarkHistory(b *testing.B) {
	var bodies [][]byte
	for turns := 1; turns <= 60; turns++ {
		bodies = append(bodies, writeAgentRequest(turns))
	}
	w, route := messagesAPI.findRoute(b)
	for _, tc := range []struct {
		name           string
		cache          *Cache
		requestsPerKey int
	}{{"no cache", nil, 1}, {"one session", NewCache(), len(bodies)}, {"nothing repeats", NewCache(), 1}} {
		b.Run(tc.name, func(b *testing.B) {
			var e wire.Envelope
			for request := 0; b.Loop(); request++ {
				body := bodies[request%len(bodies)]
				e.History = tc.cache.OpenHistory(Caller{Key: fmt.Sprint(request / tc.requestsPerKey)}, &route, len(body))
				if err := w.Read(route, body, &e); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

package gateway_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/internal/gateway/calledtools"
	"andon/internal/gateway/estimate"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/job"
	"andon/internal/wire/fault"
	"andon/internal/wire/wires"
	"andon/order"
)

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text)
	return quoted
}

// Nothing that a caller puts into X-Forwarded-For replaces the address that the proxy has appended.
func FuzzForwardedFor(f *testing.F) {
	f.Add("10.0.0.2, [2001:db8::7]:443,nonsense")
	f.Add("::ffff:192.0.2.1, fe80::1%eth0")
	proxies := identity.Proxies{netip.MustParsePrefix("10.0.0.0/8")}
	findCaller := func(peer string, lines ...string) netip.Addr {
		return proxies.FindCallerAddress(&http.Request{RemoteAddr: peer + ":1000", Header: http.Header{"X-Forwarded-For": lines}})
	}
	f.Fuzz(func(t *testing.T, claimed string) {
		const caller, proxy = "203.0.113.7", "10.0.0.1"
		for _, got := range []netip.Addr{findCaller(caller, claimed), findCaller(proxy, claimed+", "+caller), findCaller(proxy, claimed, caller, proxy)} {
			if got.String() != caller {
				t.Fatalf("the caller became %v", got)
			}
		}
		if got := findCaller(proxy, claimed); !got.IsValid() || got.Is4In6() || got.Zone() != "" {
			t.Fatalf("no list of addresses would match %v", got)
		}
	})
}

// The list of a response's tool calls fits into a record, and has each call whatever its arguments are.
func FuzzCalledTools(f *testing.F) {
	f.Add("Bash", `{"command":"git push --force"}`, []byte(`{"content":[{"type":"tool_use","name":"","input":{}}]}`))
	f.Add("exec", `tools.read_file({})`, []byte(`{"type":"response.output_item.done","item":{"type":"web_search_call"}}`))
	f.Fuzz(func(t *testing.T, name, arguments string, other []byte) {
		capture := calledtools.NewCapture(new(calledtools.Budget))
		defer capture.Release()
		const form = `{"choices":[{"message":{"tool_calls":[{"id":"a","function":{"name":%s,"arguments":%s}}]}}]}`
		capture.Add(fmt.Appendf(nil, form, quoteJSON("t"+name), quoteJSON(arguments)))
		if list := capture.Check(); len(list.Calls) == 0 || !strings.HasPrefix(list.Calls[0].Name, "t") {
			t.Fatalf("the call is not in %+v", list)
		}
		capture.Add(other)
		for _, list := range []calledtools.List{capture.Check(), capture.ListNames()} {
			isUnfit := func(tool order.CalledTool) bool {
				return len(tool.Name) > order.MaxToolNameBytes || !utf8.ValidString(tool.Name)
			}
			if len(list.Calls) > order.MaxCalledTools || slices.ContainsFunc(list.Calls, isUnfit) {
				t.Fatalf("%+v does not fit into a record", list)
			}
		}
	})
}

// The shortcut for similar events counts the same tokens as parsing them, and no event has more tokens than bytes.
func FuzzEstimate(f *testing.F) {
	f.Add(`Hello| "wor\ld"|é`+"\n", []byte(`{"choices":[{"delta":{"content":"\u12`))
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	f.Fuzz(func(t *testing.T, texts string, other []byte) {
		var fast, parsed estimate.Text
		size := len(other)
		for text := range strings.SplitSeq(texts, "|") {
			hasLongEscape := bytes.Contains(quoteJSON(text), []byte(`\u`)) // The shortcut only approximates its length.
			if hasLongEscape {
				continue
			}
			event := fmt.Appendf(nil, `{"choices":[{"delta":{"content":%s}}]}`, quoteJSON(text))
			size += len(event)
			parsed.AddEvent(w, rt, event, event)
			if !fast.AddSimilarEvent(event) {
				fast.AddEvent(w, rt, event, event)
			}
		}
		if fast.Tokens() != parsed.Tokens() {
			t.Fatalf("the shortcut counts %d tokens instead of %d", fast.Tokens(), parsed.Tokens())
		}
		if !fast.AddSimilarEvent(other) {
			fast.AddEvent(w, rt, other, other)
		}
		if fast.Tokens() < parsed.Tokens() || fast.Tokens() > int64(size) {
			t.Fatalf("%d bytes have %d tokens", size, fast.Tokens())
		}
	})
}

// An event with text is never held back as the opening of a response, unless its type says that it has no output.
func FuzzOpeningEvent(f *testing.F) {
	f.Add(`"id":"a","choices":[{"delta":{"role":"assistant"}}]`, "Hello")
	f.Add(`"type":"message_start","message":{"usage":{"service_tier":"standard"}}`, "a")
	f.Fuzz(func(t *testing.T, members, text string) {
		if event := []byte("{" + members + "}"); fault.IsOpening(event) && !json.Valid(event) {
			t.Fatalf("the malformed event %s is an opening", event)
		}
		event := fmt.Appendf(nil, `{"text":%s,%s}`, quoteJSON("a"+text), members)
		var decoded map[string]any
		json.Unmarshal(event, &decoded)
		isAnnouncement := strings.Contains(fmt.Sprint(decoded["type"], decoded["event_type"]), "response.")
		if fault.IsOpening(event) && !isAnnouncement {
			t.Fatalf("%s is an opening", event)
		}
	})
}

// No other line in the results of a batch hides the model of a response, or a response without a model.
func FuzzBatchAuthors(f *testing.F) {
	f.Add(`{"result":{"type":"succeeded","message":{"model":"a"}}}` + "\n" + `{"error":{}}`)
	f.Fuzz(func(t *testing.T, others string) {
		models, ok := job.ListAuthors([]byte(others + "\n" + `{"response":{"body":{"model":"stopped"}}}`))
		if ok && !slices.Contains(models, "stopped") {
			t.Fatalf("the authors are %q", models)
		}
		if models, ok := job.ListAuthors([]byte(others + "\n" + `{"response":{"body":{}}}`)); ok {
			t.Fatalf("a response names no model, but the authors are %q", models)
		}
	})
}

package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/internal/wire"
)

// After a filter has redacted a conversation, the provider still accepts it: past tool calls
// stay without the forbidden word, and signed parts stay or are removed as a whole.
func TestARedactedConversationGoesOn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"id":"m"}`) })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["falcon"],"action":"redact"}},"scope":{"all":true},"reason":"test"}`)
		const messages, chatPath, responses, gemini = "/v1/messages", "/v1/chat/completions", "/v1/responses", "/v1beta/models/sim-large:generateContent"
		claude := func(more, said, then string) string {
			return `{"model":"sim-large","max_tokens":5000,` + more + `"messages":[{"role":"user","content":"go"},{"role":"assistant","content":[` + said + `]},{"role":"user","content":[` + then + `]}]}`
		}
		const answered, call = `{"type":"tool_result","tool_use_id":"t","content":"ok"}`, `{"type":"tool_use","id":"t","name":"f","input":{"q":"a"}}`
		for _, c := range []struct{ name, path, body, want string }{
			{"a past thought", messages, claude(`"thinking":{"type":"enabled","budget_tokens":2000},`, `{"type":"thinking","thinking":"the falcon","signature":"c2lnbmVk"},{"type":"text","text":"hi"}`, `{"type":"text","text":"and?"}`),
				claude(`"thinking":{"type":"enabled","budget_tokens":2000},`, wire.Unthought+`,{"type":"text","text":"hi"}`, `{"type":"text","text":"and?"}`)},
			{"a thought that a tool's result needs", messages, claude(`"thinking":{"type":"enabled","budget_tokens":2000},`, `{"type":"thinking","thinking":"the falcon","signature":"c2lnbmVk"},`+call, answered),
				claude(``, wire.Unthought+`,`+call, answered)},
			{"another thought stays as it is", messages, claude(`"thinking":{"type":"enabled","budget_tokens":2000},`, `{"type":"thinking","thinking":"h\u00e9 ","signature":"c2lnbmVk"},`+call, `{"type":"tool_result","tool_use_id":"t","content":"a falcon"}`),
				claude(`"thinking":{"type":"enabled","budget_tokens":2000},`, `{"type":"thinking","thinking":"h\u00e9 ","signature":"c2lnbmVk"},`+call, `{"type":"tool_result","tool_use_id":"t","content":"a [removed]"}`)},
			{"a signed summary", messages, claude(``, `{"type":"compaction","content":"of a falcon","signature":"c2lnbmVk"},{"type":"text","text":"hi"}`, `{"type":"text","text":"and?"}`),
				claude(``, `{"type":"compaction","content":null},{"type":"text","text":"hi"}`, `{"type":"text","text":"and?"}`)},
			{"a past tool call", messages, claude(``, `{"type":"tool_use","id":"t","name":"f","input":{"q":"a falcon","n":1}}`, answered), claude(``, `{"type":"tool_use","id":"t","name":"f","input":{"q":"a [removed]","n":1}}`, answered)},
			{"a word over two texts", messages, claude(``, `{"type":"text","text":"hi"}`, `{"type":"text","text":"a fal"},{"type":"text","text":"con"},{"type":"text","text":"b fal"},{"type":"text","text":"con "}`),
				claude(``, `{"type":"text","text":"hi"}`, `{"type":"text","text":"a [removed]"},{"type":"text","text":"[removed]"},{"type":"text","text":"b [removed]"},{"type":"text","text":"[removed]"}`)},
			{"a word over two parts", gemini, `{"contents":[{"role":"user","parts":[{"text":"a fal"},{"text":"con"}]}]}`, `{"contents":[{"role":"user","parts":[{"text":"a [removed]"},{"text":"[removed]"}]}]}`},
			{"a past tool call", chatPath, `{"model":"sim-large","messages":[{"role":"assistant","tool_calls":[{"id":"t","type":"function","function":{"name":"f","arguments":"{\"q\":\"a falcon\"}"}}]},{"role":"tool","tool_call_id":"t","content":"ok"}]}`,
				`{"model":"sim-large","messages":[{"role":"assistant","tool_calls":[{"id":"t","type":"function","function":{"name":"f","arguments":"{\"q\":\"a [removed]\"}"}}]},{"role":"tool","tool_call_id":"t","content":"ok"}]}`},
			{"past items", responses, `{"model":"sim-large","store":false,"input":[{"type":"reasoning","id":"r","summary":[],"encrypted_content":"Z0FBQUFBfalcon"},{"type":"function_call","call_id":"t","name":"f","arguments":"{\"q\":\"falcon\"}"},{"type":"function_call_output","call_id":"t","output":"ok"},{"type":"compaction","encrypted_content":"Z0FBfalcon"}]}`,
				`{"model":"sim-large","store":false,"input":[{"type":"reasoning","id":"r","summary":[],"encrypted_content":"Z0FBQUFBfalcon"},{"type":"function_call","call_id":"t","name":"f","arguments":"{\"q\":\"[removed]\"}"},{"type":"function_call_output","call_id":"t","output":"ok"},{"type":"compaction","encrypted_content":"Z0FBfalcon"}]}`},
			{"a signed function call", gemini, `{"contents":[{"role":"model","parts":[{"functionCall":{"name":"f","args":{"q":"falcon"}},"thoughtSignature":"c2lnbmVk"}]},{"role":"user","parts":[{"functionResponse":{"name":"f","response":{"r":"a falcon"}}}]}]}`,
				`{"contents":[{"role":"model","parts":[{"functionCall":{"name":"f","args":{"q":"[removed]"}},"thoughtSignature":"skip_thought_signature_validator"}]},{"role":"user","parts":[{"functionResponse":{"name":"f","response":{"r":"a [removed]"}}}]}]}`},
			{"a past step", "/v1beta/interactions", `{"model":"sim-large","store":false,"input":[{"type":"thought","signature":"c2lnbmVk","summary":[{"type":"text","text":"a hawk"}]},{"type":"function_call","id":"t","name":"f","arguments":{"q":"falcon"}},{"type":"function_result","call_id":"t","name":"f","result":"ok"}]}`,
				`{"model":"sim-large","store":false,"input":[{"type":"thought","signature":"c2lnbmVk","summary":[{"type":"text","text":"a hawk"}]},{"type":"function_call","id":"t","name":"f","arguments":{"q":"[removed]"}},{"type":"function_result","call_id":"t","name":"f","result":"ok"}]}`},
			{"a signed text", gemini, `{"contents":[{"role":"model","parts":[{"thoughtSignature":"c2lnbmVk","text":"a falcon"},{"thoughtSignature":"b3RoZXI=","text":"a hawk"}]},{"role":"user","parts":[{"text":"and?"}]}]}`,
				`{"contents":[{"role":"model","parts":[{"thoughtSignature":"","text":"a [removed]"},{"thoughtSignature":"b3RoZXI=","text":"a hawk"}]},{"role":"user","parts":[{"text":"and?"}]}]}`},
		} {
			pr.forget()
			a := send(t, g, c.path, c.body)
			if _, got := pr.last(); a.status != 200 || got != c.want {
				t.Errorf("%s at %s: %d\ngot  %s\nwant %s", c.name, c.path, a.status, got, c.want)
			}
		}
		// Thinking that was redacted on its way to the client comes back with its old signature.
		pr.forget()
		back := claude(`"thinking":{"type":"adaptive"},`, `{"type":"thinking","thinking":"the [removed]","signature":"c2lnbmVk"},`+call, answered)
		send(t, g, messages, back)
		if _, got := pr.last(); got != claude(``, wire.Unthought+`,`+call, answered) {
			t.Errorf("a redacted thought came back, and went on as %s", got)
		}
	})
}

// A refusal says if the match is in the conversation's history and not in the last message.
func TestARefusalSaysThatItIsTheHistory(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"id":"m"}`) })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["falcon"],"action":"block"}},"scope":{"all":true},"reason":"test"}`)
		for _, c := range []struct {
			path, body string
			past       bool
		}{
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"falcon"},{"role":"assistant","content":"no"},{"role":"user","content":"hi"}]}`, true},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"hi"},{"role":"assistant","content":"no"},{"role":"user","content":"falcon"}]}`, false},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"falcon"}]}`, false},
			{"/v1/messages", `{"model":"sim-large","max_tokens":9,"messages":[{"role":"assistant","content":[{"type":"tool_use","id":"t","name":"f","input":{"q":"falcon"}}]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"t","content":"x"}]}]}`, true},
			{"/v1/responses", `{"model":"sim-large","input":[{"type":"function_call","call_id":"t","name":"f","arguments":"falcon"},{"type":"function_call_output","call_id":"t","output":"x"}]}`, true},
			{"/v1beta/models/sim-large:generateContent", `{"contents":[{"role":"model","parts":[{"text":"falcon"}]},{"role":"user","parts":[{"text":"x"}]}]}`, true},
		} {
			if a := send(t, g, c.path, c.body); a.status != 403 || strings.Contains(a.body, "earlier turn") != c.past {
				t.Errorf("%s: %d %s", c.body, a.status, a.body)
			}
		}
	})
}

// If the provider refuses a clamped value, the caller is told about the clamp, and not about a
// member that it has not sent.
func TestAClampThatAProviderDoesNotTakeIsExplained(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		tooLong := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(400)
			io.WriteString(w, `{"type":"error","error":{"type":"invalid_request_error","message":"input length and `+"`max_tokens`"+` exceed context limit: 199000 + 2000 > 200000"}}`)
		})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(400)
			io.WriteString(w, `{"error":{"message":"Unsupported value: 'temperature' does not support 0.2 with this model.","param":"temperature"}}`)
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		id := p.apply(1, `{"kind":"capability","params":{"clamp":{"temperature":0.2}},"scope":{"all":true},"reason":"test"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x")); a.status != 422 || !strings.Contains(a.body, id) || !strings.Contains(a.body, "does not accept the temperature") {
			t.Errorf("%d %s", a.status, a.body)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", `,"temperature":0.1`)); a.status != 400 {
			t.Errorf("the caller's own value: %d %s", a.status, a.body)
		}
		p, s = newPlane(t), startSim(t)
		g = p.start(s, toProvider(tooLong, ""))
		p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":2000}},"scope":{"all":true},"reason":"test"}`)
		if a := send(t, g, "/v1/messages", `{"model":"sim-large","max_tokens":9000,"messages":[{"role":"user","content":"x"}]}`); a.status != 400 || !strings.Contains(a.body, "context limit") {
			t.Errorf("a conversation that is too long, which clients shorten themselves: %d %s", a.status, a.body)
		}
	})
}

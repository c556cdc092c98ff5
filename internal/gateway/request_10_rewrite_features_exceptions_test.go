package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// All tools but the named ones are switched off: on each API, in requests and in answers.
func TestToolsAreSparedByName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var said atomic.Value
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			kind, answer := "application/json", said.Load().(string)
			if strings.HasPrefix(answer, "data:") {
				kind = "text/event-stream"
			}
			w.Header().Set("Content-Type", kind)
			io.WriteString(w, answer)
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		const chatPath, responses, messages, gemini = "/v1/chat/completions", "/v1/responses", "/v1/messages", "/v1beta/models/sim-large:generateContent"
		function := func(name string) string { return `{"type":"function","function":{"name":"` + name + `"}}` }
		body := map[string]string{
			chatPath:  `{"model":"sim-large","messages":[{"role":"user","content":"x"}],"tools":[TOOLS]}`,
			responses: `{"model":"sim-large","input":"x","tools":[TOOLS]}`,
			messages:  `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"}],"tools":[TOOLS]}`,
			gemini:    `{"contents":[{"role":"user","parts":[{"text":"x"}]}],"tools":[TOOLS]}`,
		}
		said.Store("{}")
		p.apply(1, `{"kind":"capability","params":{"disable":["function_tools","code_execution","mcp"]},"scope":{"models":["sim-large"]},"except":{"tools":["calc","clock"]},"reason":"test"}`)
		for _, c := range []struct{ path, tools, stays, goes string }{ // goes: "" if nothing does
			{chatPath, function("calc"), "calc", ""},
			{chatPath, function("calc") + "," + function("mail") + "," + function("clock"), "clock", "mail"},
			{chatPath, function("calc") + "," + function("calc"), "calc", ""},
			{chatPath, function("calculator") + "," + function("calc"), `"calc"`, "calculator"},
			{chatPath, function("function") + "," + function("calc"), "calc", `"name":"function"`},
			{responses, `{"type":"function","name":"calc"},{"name":"mail","type":"function"}`, "calc", "mail"},
			{responses, `{"type":"function","name":"calc"},{"type":"web_search"}`, "web_search", ""},
			{responses, `{"type":"code_interpreter","name":"calc","container":{"type":"auto"}},{"type":"function","name":"clock"}`, "clock", "code_interpreter"},
			{responses, `{"type":"mcp","server_label":"calc","server_url":"https://x.example"},{"type":"function","name":"calc"}`, "function", "mcp"},
			{responses, `{"type":"namespace","name":"calc","tools":[{"type":"function","name":"mail"}]},{"type":"function","name":"clock"}`, "clock", "mail"},
			{messages, `{"name":"calc","input_schema":{"type":"object"}}`, "calc", ""},
			{messages, `{"name":"mail","input_schema":{"type":"object"}},{"type":"custom","name":"calc","input_schema":{"type":"object"}}`, "calc", "mail"},
			{messages, `{"type":"bash_20250124","name":"calc"},{"name":"clock","input_schema":{"type":"object"}}`, "clock", "bash"},
			{gemini, `{"functionDeclarations":[{"name":"calc"},{"name":"mail"}]},{"codeExecution":{}}`, "calc", "mail"},
			{gemini, `{"functionDeclarations":[{"name":"mail"}]},{"functionDeclarations":[{"name":"clock"}]}`, "clock", "mail"},
		} {
			pr.forget()
			a := send(t, g, c.path, strings.Replace(body[c.path], "TOOLS", c.tools, 1))
			r, got := pr.last()
			if a.status != 200 || r == nil || !strings.Contains(got, c.stays) || c.goes != "" && strings.Contains(got, c.goes) || c.goes == "" && !strings.Contains(got, c.tools) {
				t.Errorf("%s: %s: %d, the provider got %s\n%s", c.path, c.tools, a.status, got, a.body)
			}
		}
		// A conversation with earlier tool calls can continue.
		pr.forget()
		history := `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"},{"role":"assistant","content":[{"type":"tool_use","id":"t","name":"calc","input":{}}]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"t","content":"4"}]}],"tools":[TOOLS]}`
		a := send(t, g, messages, strings.Replace(history, "TOOLS", `{"name":"mail","input_schema":{"type":"object"}},{"name":"calc","input_schema":{"type":"object"}}`, 1))
		if _, got := pr.last(); a.status != 200 || !strings.Contains(got, `"tools":[{"name":"calc"`) || strings.Contains(got, "mail") {
			t.Errorf("a conversation: %d %s, the provider got %s", a.status, a.body, got)
		}
		// A request that may add unknown tools is refused.
		if a := send(t, g, responses, `{"model":"sim-large","prompt":{"id":"p"},"tools":[{"type":"function","name":"calc"}]}`); a.status != 422 {
			t.Errorf("a stored prompt: %d %s", a.status, a.body)
		}

		call := map[string][]string{
			chatPath: {`{"choices":[{"index":0,"message":{"role":"assistant","tool_calls":[{"id":"c","type":"function","function":{"name":"NAME","arguments":"{}"}}]},"finish_reason":"tool_calls"}]}`,
				`data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"id":"c","type":"function","function":{"name":"NAME","arguments":""}}]}}]}` + "\n\n" +
					`data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":"{}"}}]}}]}` + "\n\ndata: [DONE]\n\n"},
			responses: {`{"id":"r","output":[{"type":"function_call","call_id":"c","name":"NAME","arguments":"{}"}]}`,
				`data: {"type":"response.output_item.added","output_index":0,"item":{"type":"function_call","call_id":"c","name":"NAME","arguments":""}}` + "\n\n" +
					`data: {"type":"response.function_call_arguments.delta","output_index":0,"delta":"{}"}` + "\n\n" +
					`data: {"type":"response.function_call_arguments.done","output_index":0,"arguments":"{}"}` + "\n\n"},
			messages: {`{"type":"message","content":[{"type":"tool_use","id":"t","name":"NAME","input":{}}]}`,
				`data: {"type":"content_block_start","index":0,"content_block":{"type":"tool_use","id":"t","name":"NAME","input":{}}}` + "\n\n" +
					`data: {"type":"content_block_delta","index":0,"delta":{"type":"input_json_delta","partial_json":"{}"}}` + "\n\n" + `data: {"type":"message_stop"}` + "\n\n"},
			gemini: {`{"candidates":[{"content":{"parts":[{"functionCall":{"name":"NAME","args":{}}}]}}]}`},
		}
		for path, answers := range call {
			for _, answer := range answers {
				for name, allowed := range map[string]bool{"calc": true, "clock": true, "mail": false, "cal": false, "calc2": false, "function": false, "Calc": false} {
					said.Store(strings.ReplaceAll(answer, "NAME", name))
					a := send(t, g, path, strings.Replace(body[path], "TOOLS", "", 1))
					refused := strings.Contains(a.body, "andon_correction") && !strings.Contains(a.body, `"`+name+`"`)
					if allowed && (a.status != 200 || a.body != said.Load().(string)) || !allowed && !refused {
						t.Errorf("%s: a call of %s: %d %s", path, name, a.status, a.body)
					}
				}
			}
		}
		for _, c := range []struct{ path, answer string }{
			{responses, `{"id":"r","output":[{"type":"code_interpreter_call","code":"x"}]}`},
			{responses, `{"id":"r","output":[{"type":"mcp_call","name":"calc","server_label":"calc","arguments":"{}"}]}`},
			{responses, `{"id":"r","output":[{"type":"function_call","name":"calc","arguments":"{}"},{"type":"function_call","name":"mail","arguments":"{}"}]}`},
			{responses, `{"id":"r","output":[{"type":"new_call","name":"calc"}]}`},
			{messages, `{"type":"message","content":[{"type":"server_tool_use","name":"code_execution","input":{}}]}`},
			{chatPath, "data: {\"choices\":[{\"index\":0,\"delta\":{\"tool_calls\":[{\"index\":0,\"function\":{\"name\":\"cal\"}}]}}]}\n\ndata: {\"choices\":[{\"index\":0,\"delta\":{\"tool_calls\":[{\"index\":0,\"function\":{\"name\":\"c_mail\"}}]}}]}\n\n"},
			{gemini, `{"candidates":[{"content":{"parts":[{"executableCode":{"code":"x"}}]}}]}`},
		} {
			said.Store(c.answer)
			if a := send(t, g, c.path, strings.Replace(body[c.path], "TOOLS", "", 1)); a.status != 422 || !strings.Contains(a.body, "andon_correction") || !strings.Contains(a.body, "the model tried to use a disabled tool") {
				t.Errorf("%s: %s: %d %s", c.path, c.answer, a.status, a.body)
			}
		}
	})
}

package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestToolPrefixes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var said atomic.Value
		said.Store("{}")
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			answer := said.Load().(string)
			w.Header().Set("Content-Type", "application/json")
			if strings.HasPrefix(answer, "data:") {
				w.Header().Set("Content-Type", "text/event-stream")
			}
			io.WriteString(w, answer)
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:mcp__files__rm"],"disable_prefixes":["mcp__git__","f","t"]},
		"scope":{"all":true},"except":{"tools":["mcp__git__log"]},"reason":"test"}`)

		const chat, responses, messages, gemini = "/v1/chat/completions", "/v1/responses", "/v1/messages", "/v1beta/models/sim-large:generateContent"
		start := map[string]string{
			chat:      `{"model":"sim-large","messages":[{"role":"user","content":"x"}]`,
			responses: `{"model":"sim-large","input":"x"`,
			messages:  `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"}]`,
			gemini:    `{"contents":[{"role":"user","parts":[{"text":"x"}]}]`,
		}
		chatTool := func(name string) string { return `{"type":"function","function":{"name":"` + name + `"}}` }
		tool := func(name string) string { return `{"type":"function","name":"` + name + `"}` }
		namespace := func(name string, tools ...string) string {
			return `{"type":"namespace","tools":[` + strings.Join(tools, ",") + `],"name":"` + name + `"}`
		}

		for _, c := range []struct{ path, tools, left string }{
			{chat, chatTool("mcp__git__push") + "," + chatTool("mcp__git2__a"), chatTool("mcp__git2__a")},
			{chat, chatTool("mcp__git__log") + "," + chatTool("mcp__git__push"), chatTool("mcp__git__log")},
			{messages, `{"name":"mcp__git__push"},{"name":"calc"},{"name":"mcp__git__rm"}`, `{"name":"calc"}`},
			{gemini, `{"functionDeclarations":[{"name":"calc"},{"name":"mcp__git__push"}]}`, `{"functionDeclarations":[{"name":"calc"}]}`},
			{responses, namespace("mcp__git", tool("push"), tool("rm")) + "," + tool("push"), tool("push")},
			{responses, namespace("mcp__git__", tool("push"), tool("log")), namespace("mcp__git__", tool("log"))},
			{responses, namespace("mcp__files", tool("rm"), tool("ls")), namespace("mcp__files", tool("ls"))},
			{responses, namespace("functions", tool("calc"), tool("mcp__git__push")), namespace("functions", tool("calc"))},
		} {
			pr.forget()
			a := send(t, g, c.path, start[c.path]+`,"tools":[`+c.tools+`]}`)
			if _, got := pr.last(); a.status != 200 || !strings.Contains(got, `"tools":[`+c.left+`]`) {
				t.Errorf("%s: got %d %s, and the provider got %s", c.tools, a.status, a.body, got)
			}
		}

		for _, c := range []struct{ path, tools, choice string }{
			{chat, chatTool("mcp__git__push") + "," + chatTool("mcp__git__rm"), `"auto"`},
			{chat, chatTool("mcp__git__push") + "," + chatTool("calc"), chatTool("mcp__git__push")},
			{messages, `{"name":"mcp__git__push"},{"name":"calc"}`, `{"type":"tool","name":"mcp__git__push"}`},
			{responses, namespace("mcp__git", tool("push")) + "," + tool("calc"), tool("push")},
		} {
			if a := send(t, g, c.path, start[c.path]+`,"tools":[`+c.tools+`],"tool_choice":`+c.choice+`}`); a.status != 422 {
				t.Errorf("%s with the choice %s: got %d %s", c.tools, c.choice, a.status, a.body)
			}
		}

		inParts := func(parts ...string) (events string) {
			for _, part := range parts {
				events += `data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"name":"` + part + `"}}]}}]}` + "\n\n"
			}
			return events + "data: [DONE]\n\n"
		}
		inNamespace := func(namespace, name string) string {
			return `data: {"type":"response.output_item.added","output_index":0,"item":{"type":"function_call","name":"` + name +
				`","namespace":"` + namespace + `","arguments":""}}` + "\n\n"
		}
		for _, c := range []struct {
			path, answer string
			isAllowed    bool
		}{
			{chat, inParts("mcp__git__push"), false},
			{chat, inParts("mcp__g", "it__push"), false},
			{chat, inParts("mcp__git__lo"), false},
			{chat, inParts("mcp__git__log", "in"), false},
			{chat, inParts("mcp__git__l", "og"), true},
			{chat, inParts("mcp__g", "o"), true},
			{responses, inNamespace("mcp__git", "push"), false},
			{responses, inNamespace("mcp__files", "rm"), false},
			{responses, inNamespace("mcp__git__", "log"), true},
			{responses, inNamespace("functions", "calc"), true},
			{messages, `{"type":"message","content":[{"type":"tool_use","id":"a","name":"mcp__git__push","input":{}}]}`, false},
			{messages, `{"type":"message","content":[{"type":"tool_use","id":"a","name":"calc","input":{}}]}`, true},
			{gemini, `{"candidates":[{"content":{"parts":[{"functionCall":{"name":"mcp__git__push","args":{}}}]}}]}`, false},
			{gemini, `{"candidates":[{"content":{"parts":[{"functionCall":{"name":"calc","args":{}}}]}}]}`, true},
		} {
			said.Store(c.answer)
			a := send(t, g, c.path, start[c.path]+"}")
			if isRefused := strings.Contains(a.body, "andon_correction"); isRefused == c.isAllowed {
				t.Errorf("%s: got %d %s", c.answer, a.status, a.body)
			}
		}
	})
}

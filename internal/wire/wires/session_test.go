package wires

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// Requests of agents are sent without one of their tools, or refused if they would not make
// sense without it. gone and stays are texts in the request that the provider gets.
func TestSessionsGoOnWithoutATool(t *testing.T) {
	const chat, responses, messages, gen = "/v1/chat/completions", "/v1/responses", "/v1/messages", "/v1beta/models/m:generateContent"
	const codex = `{"model":"m","input":[{"type":"additional_tools","id":"at_1","role":"developer","tools":[{"type":"namespace","name":"functions","description":"","tools":[{"type":"custom","name":"exec"},{"type":"function","name":"wait"}]},{"type":"function","name":"plan"}]},{"type":"message","role":"user","content":"look"}],"tool_choice":"auto"}`
	const found = `{"model":"m","tools":[{"type":"tool_search","execution":"client"},{"type":"function","name":"plan"}],"input":[{"type":"tool_search_output","call_id":"c","tools":[{"type":"namespace","name":"crm","tools":[{"type":"function","name":"find","defer_loading":true}]}]},{"type":"function_call","namespace":"crm","name":"find","call_id":"d","arguments":"{}"},{"type":"function_call_output","call_id":"d","output":"x"}]}`
	const deferred = `{"model":"m","tools":[{"type":"tool_search"},{"type":"function","name":"hidden","defer_loading":true},{"type":"function","name":"plan"}],"input":"x"}`
	const program = `{"model":"m","tools":[{"type":"programmatic_tool_calling"},{"type":"function","name":"a","allowed_callers":["programmatic"]},{"type":"function","name":"b","allowed_callers":["direct","programmatic"]}],"input":"x"}`
	const listed = `{"model":"m","tools":[{"type":"mcp","server_label":"docs"},{"type":"function","name":"plan"}],"input":[{"type":"mcp_list_tools","server_label":"docs","tools":[{"name":"lookup"}]}]}`
	const references = `{"model":"m","max_tokens":9,"tools":[{"name":"ToolSearch"},{"name":"Far","defer_loading":true},{"name":"Other","defer_loading":true}],"messages":[{"role":"assistant","content":[{"type":"tool_use","id":"t","name":"ToolSearch","input":{}}]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"t","content":[{"type":"tool_reference","tool_name":"Far"},{"type":"tool_reference","tool_name":"Other"}]}]}]}`
	const servers = `{"model":"m","max_tokens":9,"mcp_servers":[{"name":"docs","url":"https://x.example"},{"name":"crm","url":"https://y.example"}],"tools":[{"type":"mcp_toolset","mcp_server_name":"docs"},{"type":"mcp_toolset","mcp_server_name":"crm"},{"name":"f"}],"messages":[{"role":"assistant","content":[{"type":"mcp_tool_listing","mcp_server_name":"docs","tools":[]},{"type":"text","text":"hi"}]}]}`
	const late = `{"model":"m","max_tokens":9,"tools":[{"name":"f"}],"messages":[{"role":"system","content":[{"type":"tool_addition","tool":{"type":"tool_definition","definition":{"name":"late"}}},{"type":"tool_removal","tool":{"type":"tool_reference","name":"f"}}]}]}`
	for _, c := range []struct {
		what, target, body, off string
		gone, stays             string // gone is "" if the request is refused
		err                     error
	}{
		{"Codex, a tool of a namespace in an item", responses, codex, "exec", `{"type":"custom","name":"exec"},`, `"tools":[{"type":"function","name":"wait"}]},{"type":"function","name":"plan"}]`, nil},
		{"Codex, a tool beside it", responses, codex, "plan", `,{"type":"function","name":"plan"}`, `"name":"wait"}]}]},{"type":"message"`, nil},
		{"Codex, the namespace", responses, codex, "functions", `exec`, `"tools":[{"type":"function","name":"plan"}]`, nil},
		{"a tool that was searched for", responses, found, "find", `"namespace","name":"crm"`, `"call_id":"c","tools":[]}`, nil},
		{"a tool to be searched for, the last one", responses, deferred, "hidden", `tool_search`, `"tools":[{"type":"function","name":"plan"}]`, nil},
		{"the search", responses, deferred, "tool_search", `hidden`, `"tools":[{"type":"function","name":"plan"}]`, nil},
		{"a program that calls tools", responses, program, "programmatic_tool_calling", `"name":"a"`, `"tools":[{"type":"function","name":"b","allowed_callers":["direct"]}]`, nil},
		{"a tool that an MCP server has", responses, listed, "lookup", `"type":"mcp",`, `"tools":[{"type":"function","name":"plan"}]`, nil},
		{"an MCP server that was listed", responses, listed, "docs", `"type":"mcp",`, `"mcp_list_tools"`, nil},
		{"the one that is chosen", responses, `{"model":"m","tools":[{"type":"function","name":"a"},{"type":"function","name":"b"}],"tool_choice":{"type":"function","name":"a"}}`, "a", "", "", wire.ErrChosen},
		{"another than is chosen", responses, `{"model":"m","tools":[{"type":"function","name":"a"},{"type":"function","name":"b"}],"tool_choice":{"type":"function","name":"a"}}`, "b", `"b"`, `"tool_choice":{"type":"function","name":"a"}`, nil},
		{"chat, another than is chosen", chat, `{"model":"m","tools":[{"type":"function","function":{"name":"a"}},{"type":"function","function":{"name":"b"}}],"tool_choice":{"type":"function","function":{"name":"a"}}}`, "b", `"b"`, `"name":"a"}}}`, nil},
		{"chat, one where any has to be called", chat, `{"model":"m","tools":[{"type":"function","function":{"name":"a"}},{"type":"function","function":{"name":"b"}}],"tool_choice":"required"}`, "b", `"b"`, `"required"`, nil},
		{"chat, an older function that is chosen", chat, `{"model":"m","functions":[{"name":"a"},{"name":"b"}],"function_call":{"name":"a"}}`, "a", "", "", wire.ErrChosen},
		{"chat, the other older function", chat, `{"model":"m","functions":[{"name":"a"},{"name":"b"}],"function_call":{"name":"a"}}`, "b", `"b"`, `"function_call":{"name":"a"}`, nil},
		{"chat, the search", chat, `{"model":"m","web_search_options":{}}`, "web_search", "", "", wire.ErrOnlyTool},
		{"Claude, a tool that was called", messages, `{"model":"m","tools":[{"name":"Bash"},{"name":"Read"}],"messages":[{"role":"assistant","content":[{"type":"tool_use","id":"t","name":"Bash","input":{}}]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"t"}]}]}`, "Bash", `"tools":[{"name":"Bash"}`, `"tools":[{"name":"Read"}]`, nil},
		{"Claude, one that a search has found", messages, references, "Far", `Far`, `"content":[{"type":"tool_reference","tool_name":"Other"}]`, nil},
		{"Claude, all but what has to be searched for", messages, references, "ToolSearch", "", "", wire.ErrOnlyTool},
		{"Claude, an MCP server", messages, servers, "docs", `docs`, `"content":[{"type":"text","text":"hi"}]`, nil},
		{"Claude, toolsets of MCP servers", messages, servers, "mcp_toolset", `mcp_servers`, `"tools":[{"name":"f"}]`, nil},
		{"Claude, one that was added", messages, late, "late", `late`, `"content":[{"type":"tool_removal"`, nil},
		{"Claude, one that was taken back", messages, late, "f", `"f"`, `"late"`, nil},
		{"Claude, the one that is chosen", messages, `{"model":"m","tools":[{"name":"a"},{"name":"b"}],"tool_choice":{"type":"tool","name":"a"}}`, "a", "", "", wire.ErrChosen},
		{"Claude, another than is chosen", messages, `{"model":"m","tools":[{"name":"a"},{"name":"b"}],"tool_choice":{"type":"tool","name":"a"}}`, "b", `"b"`, `"tool_choice":{"type":"tool","name":"a"}`, nil},
		{"Gemini, a function that was called", gen, `{"tools":[{"functionDeclarations":[{"name":"a"},{"name":"b"}]}],"contents":[{"role":"model","parts":[{"functionCall":{"name":"a"}}]},{"role":"user","parts":[{"functionResponse":{"name":"a","response":{}}}]}]}`, "a", `[{"name":"a"}`, `"functionDeclarations":[{"name":"b"}]`, nil},
		{"Gemini, the one that is allowed", gen, `{"tools":[{"functionDeclarations":[{"name":"a"},{"name":"b"}]}],"toolConfig":{"functionCallingConfig":{"mode":"ANY","allowedFunctionNames":["a"]}}}`, "a", "", "", wire.ErrChosen},
		{"Gemini, another than is allowed", gen, `{"tools":[{"functionDeclarations":[{"name":"a"},{"name":"b"}]}],"toolConfig":{"functionCallingConfig":{"mode":"ANY","allowedFunctionNames":["a"]}}}`, "b", `"b"`, `["a"]`, nil},
		{"Gemini, functions where one has to be called", gen, `{"tools":[{"functionDeclarations":[{"name":"a"}]},{"googleSearch":{}}],"toolConfig":{"functionCallingConfig":{"mode":"ANY"}}}`, "a", "", "", wire.ErrChosen},
		{"a count, which loses nothing", "/v1/messages/count_tokens", `{"model":"m","tools":[{"name":"a"}],"messages":[]}`, "a", `tools`, `"messages"`, nil},
	} {
		w, rt := known(c.target)
		var e wire.Envelope
		if err := w.Read(rt, []byte(c.body), &e); err != nil {
			t.Errorf("%s: %v", c.what, err)
			continue
		}
		ch := wire.Change{Temperature: -1, StripTools: []string{c.off}}
		out, err := wire.Rewrite(nil, []byte(c.body), &e, &ch)
		if c.err != nil {
			if !errors.Is(err, c.err) || !errors.Is(err, wire.ErrKept) {
				t.Errorf("%s: %v, want %v; %s", c.what, err, c.err, out)
			}
			continue
		}
		if err != nil || strings.Contains(string(out), c.gone) || !strings.Contains(string(out), c.stays) {
			t.Errorf("%s: %v\n%s", c.what, err, out)
			continue
		}
		checkTakenOut(t, w, rt, out, &e, &ch)
		uses, tools, err := e.Without(&ch)
		var again wire.Envelope
		if err := w.Read(rt, out, &again); err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if err != nil || uses&^wire.UnknownTool != again.Features&^wire.UnknownTool || uses&again.Features != again.Features || strings.Join(set(tools), " ") != strings.Join(set(again.Tools), " ") {
			t.Errorf("%s: what is left is %v %v, and is read as %v %v (%v)", c.what, uses.Names(), tools, again.Features.Names(), again.Tools, err)
		}
	}
}

// The requests are short, but have the forms that coding agents send.
func TestRequestsOfAgents(t *testing.T) {
	for _, c := range []struct {
		file, target, tool string
		feature            correction.Features
		refused            bool
	}{
		{"claude-search.json", "/v1/messages", "", correction.WebSearch, true},
		{"gemini-search.json", "/v1beta/models/m:generateContent", "", correction.WebSearch, true},
		{"claude-defer-loading.json", "/v1/messages", "Bash", 0, false},
		{"claude-defer-loading.json", "/v1/messages", "Read", 0, false},
		{"codex-namespace.json", "/v1/responses", "exec_command", 0, false},
		{"codex-namespace.json", "/v1/responses", "get_goal", 0, false},
		{"codex-additional-tools.json", "/v1/responses", "exec", 0, false},
		{"history-anthropic-other-tool.json", "/v1/messages", "Bash", 0, false},
		{"history-anthropic-other-tool.json", "/v1/messages", "Read", 0, false},
		{"history-gemini-other-tool.json", "/v1beta/models/m:generateContent", "run_shell_command", 0, false},
		{"history-gemini-other-tool.json", "/v1beta/models/m:generateContent", "read_file", 0, false},
	} {
		body, err := os.ReadFile(filepath.Join("testdata", "agents", c.file))
		if err != nil {
			t.Fatal(err)
		}
		w, rt := known(c.target)
		var e wire.Envelope
		if err := w.Read(rt, body, &e); err != nil {
			t.Errorf("%s: %v", c.file, err)
			continue
		}
		ch := wire.Change{Temperature: -1, Strip: c.feature}
		if c.tool != "" {
			ch.StripTools = []string{c.tool}
		}
		out, err := wire.Rewrite(nil, body, &e, &ch)
		if c.refused != errors.Is(err, wire.ErrOnlyTool) || !c.refused && err != nil {
			t.Errorf("%s without %s%v: %v", c.file, c.tool, c.feature.Names(), err)
		} else if err == nil {
			checkTakenOut(t, w, rt, out, &e, &ch)
		}
	}
}

package gateway

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	envoy "andon/internal/gateway/extproc/extproctest"

	"andon/internal/lib/testx/bubble"
)

// codexRequest offers its tools as Codex 0.177 does.
const codexRequest = `{"model":"sim-large","input":[{"type":"additional_tools","role":"developer","tools":[{"type":"namespace","name":"functions",` +
	`"tools":[{"type":"custom","name":"exec"},{"type":"function","name":"wait"}]}]},{"role":"user","content":"look"}]}`

const scriptBlocked = "the model's script refers to a disabled tool"

func disableEverywhere(params string) string {
	return `{"kind":"capability","scope":{"all":true},"reason":"test","params":` + params + `}`
}

func formatScriptItem(script string) string {
	return fmt.Sprintf(`{"type":"custom_tool_call","call_id":"call_1","name":"exec","input":%q}`, script)
}

// formatScriptStream returns a response that has a text, and then a script in parts of three bytes.
func formatScriptStream(script string) string {
	events := []string{
		`{"type":"response.output_text.delta","output_index":0,"delta":"I will look."}`,
		`{"type":"response.output_item.added","output_index":1,"item":` + formatScriptItem("") + `}`,
	}
	for part := range slices.Chunk([]byte(script), 3) {
		events = append(events, fmt.Sprintf(`{"type":"response.custom_tool_call_input.delta","output_index":1,"delta":%q}`, part))
	}
	events = append(events,
		`{"type":"response.output_item.done","output_index":1,"item":`+formatScriptItem(script)+`}`,
		`{"type":"response.completed","response":{"id":"r","output":[`+formatScriptItem(script)+`]}}`)
	return "data: " + strings.Join(events, "\n\ndata: ") + "\n\n"
}

// startScripted starts a gateway whose provider sends the stored response.
func startScripted(t *testing.T) (*plane, *Gateway, *provider, *atomic.Value) {
	response := new(atomic.Value)
	pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		text := response.Load().(string)
		w.Header().Set("Content-Type", "application/json")
		if strings.HasPrefix(text, "data:") {
			w.Header().Set("Content-Type", "text/event-stream")
		}
		io.WriteString(w, text)
	})
	p := newPlane(t)
	return p, p.start(startSim(t), toProvider(pr, "")), pr, response
}

func TestScript_NamesADisabledTool(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, _, response := startScripted(t)
		for _, c := range []struct{ params, forbidden, allowed string }{
			{`{"disable":["tool:mcp__a__echo"]}`, `await tools.mcp__a__echo({})`, `await tools.mcp__a__echo2({})`},
			{`{"disable":["tool:mcp__my-db__get-sum"]}`, `tools ?. [ "mcp__my_db__get_sum" ]`, `tools.mcp__my_db__get()`},
			{`{"disable":["tool:get_goal"]}`, `tools.goals__get_goal()`, `tools.goals__create_goal()`},
			{`{"disable_prefixes":["mcp__my-db__"]}`, `tools['mcp__my_db__drop']()`, `tools.mcp__my_db2__drop()`},
			{`{"disable":["mcp"]}`, `tools.mcp__a__echo()`, `tools.view_image()`},
			{`{"disable":["shell"]},"except":{"tools":["exec"]}`, `tools.exec_command({})`, `tools.view_image()`},
			{`{"disable":["tools"]},"except":{"tools":["exec","view_image"]}`, `tools.apply_patch("")`, `tools.view_image("tools.png")`},
		} {
			id := p.apply(1, disableEverywhere(c.params))
			formatWhole := func(script string) string { return `{"id":"r","output":[` + formatScriptItem(script) + `]}` }
			for _, format := range []func(string) string{formatScriptStream, formatWhole} {
				response.Store(format(c.forbidden))
				a := send(t, g, "/v1/responses", codexRequest)
				if strings.Contains(a.body, "custom_tool_call") || !strings.Contains(a.body, scriptBlocked) || !strings.Contains(a.body, id) {
					t.Errorf("%s: the response with %s became %d %s", c.params, c.forbidden, a.status, a.body)
				}
				response.Store(format(c.allowed))
				if a := send(t, g, "/v1/responses", codexRequest); a.body != format(c.allowed) {
					t.Errorf("%s: the response with %s became %d %s", c.params, c.allowed, a.status, a.body)
				}
			}
			p.lift(1, id)
		}
	})
}

func TestScript_IsRecordedWithItsToolsAndTheCorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, _, response := startScripted(t)
		id := p.apply(1, disableEverywhere(`{"disable":["tool:view_image"]}`))
		response.Store(formatScriptStream(`tools.apply_patch("tools.go"); tools.view_image(); tools.view_image()`))
		if a := send(t, g, "/v1/responses", codexRequest); !strings.Contains(a.body, "I will look.") {
			t.Errorf("the text before the script is missing from %s", a.body)
		}
		r := awaitRecords(t, g, 1)[0]
		var names []string
		for _, tool := range r.Tools {
			names = append(names, tool.Name)
		}
		if !slices.Equal(names, []string{"exec", "apply_patch", "view_image"}) || !slices.Equal(r.Corrections, []string{id}) || r.Outcome != "cut" {
			t.Errorf("the record is %+v", r)
		}
	})
}

func TestScript_DisablingTheShellRemovesScripts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, pr, response := startScripted(t)
		id := p.apply(1, disableEverywhere(`{"disable":["shell"]}`))
		response.Store(formatScriptStream(`tools["exec" + "_command"]({})`))
		if a := send(t, g, "/v1/responses", codexRequest); strings.Contains(a.body, "custom_tool_call") || !strings.Contains(a.body, id) {
			t.Errorf("the caller got %s", a.body)
		}
		if _, body := pr.last(); strings.Contains(body, `"exec"`) || !strings.Contains(body, `"wait"`) {
			t.Errorf("the provider got %s", body)
		}
	})
}

func TestScript_InEveryAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, disableEverywhere(`{"disable":["tool:drop_table"]}`))
		for _, r := range listToolRequests("sim: tool=exec args=" + strconv.Quote(`{"input":"tools[\"drop_table\"]()"}`)) {
			request := must(http.NewRequest("POST", "http://"+g.Addr()+r.Path, strings.NewReader(r.Body)))
			request.Header.Set("Authorization", "Bearer "+secret)
			response := must(bubble.Client(t).Do(request))
			data, _ := io.ReadAll(response.Body) // Gemini's streams end with a broken connection after the error.
			response.Body.Close()
			if body := string(data); strings.Contains(body, `"exec"`) || !strings.Contains(body, scriptBlocked) {
				t.Errorf("%s: got %d %s", r.Path, response.StatusCode, body)
			}
		}
	})
}

func TestScript_BehindEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		p.apply(1, disableEverywhere(`{"disable":["tool:view_image"]}`))
		s := askAsEnvoy(t, g, "/v1/responses", codexRequest)
		_, script, _ := strings.Cut(formatScriptStream("tools.view_image()"), "\n\n")
		s.Send(envoyStreamHeaders, envoy.ResponseBody(script, false))
		if a := s.Expect("request_body", "immediate_response"); !strings.Contains(a.Body, scriptBlocked) {
			t.Errorf("Envoy got %+v", a)
		}
	})
}

func TestScript_AtTheGuardrail(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		s.apply(1, disableEverywhere(`{"disable":["tool:view_image"]}`))
		checkScript := func(script string) string {
			return checkOf("response", "1", "sim-large", "", fmt.Sprintf(`,"tool_calls":[{"function":{"name":"exec","arguments":%q}}]`, script))
		}
		s.expect("", checkScript("tools.apply_patch()"))
		s.expect(scriptBlocked, checkScript("tools.view_image()"))
	})
}

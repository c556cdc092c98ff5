package interactions_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
)

var create = wire.Route{API: interactions.API, Op: wire.OpGenerate, SSE: true}

func read(t *testing.T, body string) *wire.Envelope {
	t.Helper()
	e := new(wire.Envelope)
	if err := interactions.Read(create, []byte(body), e); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return e
}

func TestInteractions_Read(t *testing.T) {
	const stored = correction.StoredConversations
	for _, c := range []struct {
		body     string
		features correction.Features // without that for storing the answer
		optional correction.Features // likewise
		tools    string
		messages int64
		prior    bool
	}{
		{`{"model":"m","input":"hi"}`, 0, 0, "", 1, false},
		{`{"model":"m","input":{"type":"image","uri":"x"}}`, correction.ImageInput, 0, "", 1, false},
		{`{"model":"m","input":[{"type":"text","text":"a"},{"type":"audio","data":"AA"},{"type":"document","uri":"x"}]}`, correction.AudioInput | correction.FileInput, 0, "", 1, false},
		{`{"model":"m","input":[{"type":"hologram"}]}`, wire.Media, 0, "", 1, true}, // may be any medium
		{`{"model":"m","input":[{"type":"user_input","content":[{"type":"video","uri":"x"}]},{"type":"model_output","content":[{"type":"text","text":"b"}]},{"type":"user_input","content":"c"}]}`, correction.ImageInput, 0, "", 3, true},
		{`{"model":"m","input":[{"role":"user","content":"a"},{"role":"model","content":"b"}]}`, 0, 0, "", 2, true},
		{`{"model":"m","input":"a","system_instruction":"be brief"}`, correction.SystemPrompt, 0, "", 1, false},
		{`{"model":"m","input":[{"type":"system_input","content":[{"type":"text","text":"b"}]}]}`, correction.SystemPrompt, 0, "", 1, false},
		{`{"model":"m","input":"a","stream":true}`, correction.Streaming, 0, "", 1, false},
		{`{"model":"m","input":"a","tools":[{"type":"google_search"},{"type":"url_context"}]}`, correction.Tools | correction.WebSearch, 0, "google_search url_context", 1, false},
		{`{"model":"m","input":"a","tools":[{"type":"function","name":"f","parameters":{"Type":1}},{"type":"mcp_server","name":"gh","url":"https://x"}]}`,
			correction.Tools | correction.FunctionTools | correction.MCP | correction.ParallelToolCalls, correction.FunctionTools | correction.MCP, "function f mcp gh", 1, false},
		{`{"model":"m","input":"a","tools":[{"type":"code_execution"}],"generation_config":{"tool_choice":"any"}}`, correction.Tools | correction.CodeExecution, 0, "code_execution", 1, false},
		{`{"model":"m","input":"a","generation_config":{"thinking_level":"low","speech_config":[],"image_config":null}}`, correction.ReasoningEffort | correction.AudioOutput, 0, "", 1, false},
		{`{"model":"m","input":"a","response_format":{"type":"text","mime_type":"application/json","schema":{"type":"object"}}}`, correction.StructuredOutput, 0, "", 1, false},
		{`{"model":"m","input":"a","response_format":[{"type":"text"},{"type":"image"}],"response_modalities":["text","audio"]}`, correction.ImageOutput | correction.AudioOutput, 0, "", 1, false},
		{`{"model":"m","input":"a","environment":{"type":"remote"}}`, correction.CodeExecution, 0, "", 1, false},
	} {
		e := read(t, c.body)
		if e.Features != c.features|stored || e.Optional != c.optional|stored || strings.Join(e.Tools, " ") != c.tools || e.Messages != c.messages || e.Prior != c.prior || e.Runs {
			t.Errorf("%s:\nfeatures %v, want %v\noptional %v, want %v\ntools %v, %d messages, prior %v, runs %v", c.body, e.Features, c.features|stored, e.Optional, c.optional|stored, e.Tools, e.Messages, e.Prior, e.Runs)
		}
	}
	e := read(t, `{"model":"models/m","input":"a","store":false,"generation_config":{"max_output_tokens":9,"temperature":0.5}}`)
	if e.Model != "m" || len(e.ModelToo) != 1 || e.Features != 0 || e.MaxTokens != 9 || e.Temperature != 0.5 {
		t.Errorf("%+v", e)
	}
	e = read(t, `{"model":"m","input":"a","previous_interaction_id":"v1_x","environment":"env-1"}`)
	if !e.Continues || !slices.Equal(e.Session, []string{"response:v1_x", "container:env-1"}) || e.Optional != 0 {
		t.Errorf("goes on: %+v", e)
	}
	e = read(t, `{"model":"m","input":"a","labels":{"user_id":"alice","session_id":"s","team":"x"}}`)
	if !slices.Equal(e.Users, []string{"alice"}) || !slices.Equal(e.Claimed, []string{"s"}) {
		t.Errorf("labels: %+v", e)
	}
	e = read(t, `{"model":"m","input":"a","background":true}`)
	if !e.Background || e.Optional&stored != 0 { // the answer can only be fetched later
		t.Errorf("background: %+v", e)
	}
	e = read(t, `{"agent":"researcher","input":"a","background":true,"agent_config":{"type":"x","model":"models/big","Deep":{"model":"small"}}}`)
	if e.Agent != "researcher" || !e.Runs || e.Model != "" || !slices.Equal(e.Others, []string{"big", "small"}) || e.InsertKey != "" {
		t.Errorf("agent: %+v", e)
	}
}

func TestInteractions_ReadRefuses(t *testing.T) {
	for _, c := range []struct{ body, code string }{
		{`{"model":"m","agent":"a","input":"x"}`, "duplicate_key"},
		{`{"model":"m","model":"n"}`, "duplicate_key"},
		{`{"model":"m","previousInteractionId":"x"}`, "case_variant"},
		{`{"model":"m","Tools":[]}`, "case_variant"},
		{`{"model":"m","generation_config":{"maxOutputTokens":5}}`, "case_variant"},
		{`{"model":""}`, "invalid_value"},
		{`{"model":"m\ud800"}`, "invalid_utf8"},
		{`{"model":"m","x\ud800":1}`, "invalid_utf8"},
		{`{"model":"m","input":"x",}`, "invalid_json"},
		{`null`, "wrong_type"},
	} {
		var p *wire.Problem
		if err := interactions.Read(create, []byte(c.body), new(wire.Envelope)); !errors.As(err, &p) || p.Status != 400 {
			t.Errorf("%s: %v", c.body, err)
		} else if p.Code != c.code {
			t.Errorf("%s: %s, want %s: %v", c.body, p.Code, c.code, err)
		}
	}
}

func TestInteractions_Rewrite(t *testing.T) {
	unchanged := wire.Unchanged
	change := func(f func(c *wire.Change)) *wire.Change {
		c := unchanged
		f(&c)
		return &c
	}
	bound := change(func(c *wire.Change) { c.OutputTokens = 5 })
	unstored := change(func(c *wire.Change) { c.Strip = correction.StoredConversations })
	both := change(func(c *wire.Change) {
		c.OutputTokens, c.Temperature, c.Model, c.Strip = 5, 0.5, "b", correction.StoredConversations|correction.WebSearch
	})
	for _, c := range []struct {
		body string
		c    *wire.Change
		want string // "": the change is refused
	}{
		{`{"model":"a","input":"x"}`, bound, `{"generation_config":{"max_output_tokens":5},"model":"a","input":"x"}`},
		{`{"model":"a","generation_config":{"max_output_tokens":9}}`, bound, `{"model":"a","generation_config":{"max_output_tokens":5}}`},
		{`{"model":"a","generation_config":{"max_output_tokens":null}}`, bound, `{"model":"a","generation_config":{"max_output_tokens":5}}`},
		{`{"model":"a","generation_config":null}`, bound, `{"model":"a","generation_config":{"max_output_tokens":5}}`},
		{`{"model":"a","generation_config":{"seed":1}}`, bound, `{"model":"a","generation_config":{"max_output_tokens":5,"seed":1}}`},
		{`{"model":"a","input":"x"}`, unstored, `{"store":false,"model":"a","input":"x"}`},
		{`{"model":"a","store":true}`, unstored, `{"model":"a","store":false}`},
		{`{"model":"a","previous_interaction_id":"p"}`, unstored, ``},
		{`{"model":"a","background":true}`, unstored, ``},
		{`{"tools":[{"type":"google_search"},{"type":"function","name":"f"}],"model":"models/a","generation_config":{"tool_choice":"auto"},"input":"x"}`, both,
			`{"store":false,"tools":[{"type":"function","name":"f"}],"model":"models/b","generation_config":{"max_output_tokens":5,"temperature":0.5,"tool_choice":"auto"},"input":"x"}`},
		{`{"tools":[{"type":"google_search"}],"model":"models/a","input":"x"}`, both, ``}, // it is the only tool
		{`{"model":"a","tools":[{"type":"google_search"},{"type":"function","name":"f"}],"generation_config":{"seed":1,"tool_choice":{"allowed_tools":{"tools":["f"]}}}}`, both,
			`{"store":false,"model":"b","tools":[{"type":"function","name":"f"}],"generation_config":{"max_output_tokens":5,"temperature":0.5,"seed":1,"tool_choice":{"allowed_tools":{"tools":["f"]}}}}`},
		{`{"model":"a","tools":[{"type":"google_search"}],"generation_config":{"tool_choice":"any"}}`, both, ``},
	} {
		e := read(t, c.body)
		got, err := wire.Rewrite(nil, []byte(c.body), e, c.c)
		if c.want == "" {
			if !errors.Is(err, wire.ErrKept) {
				t.Errorf("%s: %s, %v", c.body, got, err)
			}
			continue
		}
		if err != nil || len(got) != len(c.want) || sorted(string(got)) != sorted(c.want) {
			t.Errorf("%s:\ngot  %s, %v\nwant %s", c.body, got, err, c.want)
		}
		if err := interactions.Read(create, got, new(wire.Envelope)); err != nil {
			t.Errorf("%s became %s: %v", c.body, got, err)
		}
	}
}

// sorted makes texts equal that differ only in the order of members.
func sorted(s string) string {
	b := []byte(s)
	slices.Sort(b)
	return string(b)
}

func TestInteractions_Pieces(t *testing.T) {
	events := []string{
		`{"interaction":{"id":"v1_a","status":"in_progress","object":"interaction","model":"m"},"event_type":"interaction.created"}`,
		`{"index":0,"step":{"type":"thought"},"event_type":"step.start"}`,
		`{"index":0,"delta":{"content":{"text":"let me ","type":"text"},"type":"thought_summary"},"event_type":"step.delta"}`,
		`{"index":0,"delta":{"content":{"text":"see","type":"text"},"type":"thought_summary"},"event_type":"step.delta"}`,
		`{"index":1,"step":{"type":"model_output"},"event_type":"step.start"}`,
		`{"index":1,"delta":{"text":"for","type":"text"},"event_type":"step.delta"}`,
		`{"index":1,"delta":{"text":"bid\u0064en","type":"text"},"event_type":"step.delta"}`,
		`{"index":2,"step":{"id":"c","type":"function_call","name":"pay","arguments":{}},"event_type":"step.start"}`,
		`{"index":2,"delta":{"arguments":"{\"to\":\"b","type":"arguments_delta"},"event_type":"step.delta"}`,
		`{"index":2,"delta":{"arguments":"ob\"}","type":"arguments_delta"},"event_type":"step.delta"}`,
		`{"index":3,"delta":{"data":"AAAA","mime_type":"image/png","type":"image"},"event_type":"step.delta"}`,
		`{"interaction":{"id":"v1_a","status":"completed","steps":[{"type":"model_output","content":[{"type":"text","text":"again"}]}]},"event_type":"interaction.completed"}`,
	}
	running := map[wire.Channel]string{}
	kinds := map[string]wire.PieceKind{}
	var whole []string
	var scratch []byte
	for _, e := range events {
		for _, p := range interactions.AppendPieces(nil, []byte(e), &scratch) {
			switch {
			case p.Kind == wire.PieceUnreadable:
				t.Errorf("unreadable: %s", e)
			case p.Kind == wire.PieceEnd:
			case p.Whole():
				whole = append(whole, string(p.Text))
				if p.Kind == wire.PieceToolName && p.Tool&correction.FunctionTools == 0 {
					t.Errorf("the tool %s is none of the caller's", p.Text)
				}
			default:
				running[p.Channel] += string(p.Text)
				kinds[running[p.Channel]] = p.Kind
			}
		}
	}
	for text, kind := range map[string]wire.PieceKind{"let me see": wire.PieceReasoning, "forbidden": wire.PieceText, `{"to":"bob"}`: wire.PieceToolArguments} {
		if kinds[text] != kind {
			t.Errorf("%q is of kind %d: %v", text, kinds[text], running)
		}
	}
	if slices.Sort(whole); !slices.Equal(whole, []string{"again", "function", "pay"}) {
		t.Errorf("whole: %q", whole)
	}
}

func TestInteractions_Errors(t *testing.T) {
	p := &wire.Problem{Status: 503, Code: "andon_correction", Detail: "Withdrawn.", CorrectionID: "c-1", Kind: "stop"}
	if got := string(interactions.AppendError(nil, p)); !strings.HasPrefix(got, `{"error":{"code":"service_unavailable","message":"Withdrawn. The service's operator set this restriction (correction c-1).`) || !strings.Contains(got, `"andon_code":"andon_correction"`) {
		t.Error(got)
	}
	if got := string(interactions.AppendStreamEnd(nil, p)); !strings.HasPrefix(got, "event: error\ndata: {\"event_type\":\"error\",\"error\":{\"code\":\"service_unavailable\"") || !strings.HasSuffix(got, "}}\n\n") {
		t.Error(got)
	}
	for status, want := range map[int]string{400: "invalid_request", 401: "authentication", 403: "permission_denied", 404: "not_found", 410: "failed_precondition", 422: "failed_precondition", 429: "rate_limit_exceeded", 451: "permission_denied", 502: "api_error"} {
		if got := string(interactions.AppendError(nil, &wire.Problem{Status: status})); !strings.Contains(got, `"code":"`+want+`"`) {
			t.Errorf("%d: %s", status, got)
		}
	}
}

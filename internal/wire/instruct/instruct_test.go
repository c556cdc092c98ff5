package instruct

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

const (
	chat      = "/v1/chat/completions"
	responses = "/v1/responses"
	messages  = "/v1/messages"
	generate  = "/v1beta/models/m:generateContent"
	user      = `{"role":"user","content":"old"}`
)

func readRequest(t *testing.T, path, members string) (rt wire.Route, e wire.Envelope, body []byte) {
	t.Helper()
	body = []byte(` { "model":"m", ` + members + "}\n")
	w, rt, _ := wires.Match("POST", path, "", func(string) string { return "" })
	if err := w.Read(rt, body, &e); err != nil {
		t.Fatalf("%s %s: %v", path, body, err)
	}
	return rt, e, body
}

func TestApply_ChangesOnlyTheSystemPrompt(t *testing.T) {
	t.Parallel()
	add := []*correction.Instruction{{Add: "N"}}
	replace := []*correction.Instruction{{Replace: []correction.Replacement{{Old: "old", New: `"gone"`}, {Old: "gone"}, {Old: "é\n😀", New: "x"}}}}
	for _, tc := range []struct {
		all              []*correction.Instruction
		path, from, want string
	}{
		{add, chat, `"messages":[ ` + user + `]`, `"messages":[{"role":"system","content":"N"}, ` + user + `]`},
		{add, chat, `"messages":[{"role":"system","content":"a"},{"content":"\u0062","role":"developer"},` + user + `,{"role":"system","content":"c"}]`,
			`"messages":[{"role":"system","content":"a"},{"content":"\u0062\n\nN","role":"developer"},` + user + `,{"role":"system","content":"c"}]`},
		{add, chat, `"messages":[{"role":"system","content":[ ]}]`, `"messages":[{"role":"system","content":[ {"type":"text","text":"N"}]}]`},
		{add, responses, `"input":[{"role":"system","content":"a"}]`, `"input":[{"role":"system","content":"a"}],"instructions":"N"`},
		{add, responses, `"instructions":null`, `"instructions":"N"`},
		{add, messages, `"system" : "a"`, `"system" : "a\n\nN"`},
		{add, messages, `"system":[{"type":"text","text":"a","cache_control":{}}]`, `"system":[{"type":"text","text":"a","cache_control":{}},{"type":"text","text":"N"}]`},
		{add, generate, `"contents":[]`, `"contents":[],"systemInstruction":{"parts":[{"text":"N"}]}`},
		{add, generate, `"system_instruction":{"parts":{"text":"a"}}`, `"system_instruction":{"parts":[{"text":"a"},{"text":"N"}]}`},
		{add, "/v1beta/interactions", `"system_instruction":"a"`, `"system_instruction":"a\n\nN"`},
		{add, "/api/chat", `"messages":[{"role":"System"}]`, `"messages":[{"role":"System","content":"N"}]`},
		{add, "/api/generate", `"prompt":"a","raw":false`, `"prompt":"a","raw":false,"system":"N"`},
		{replace, chat, `"messages":[` + user + ` , {"role":"system","name":"old","content":"\u00e9 \u006fld old \u00e9\n\ud83d\ude00\/"} ]`,
			`"messages":[` + user + ` , {"role":"system","name":"old","content":"\u00e9 \"gone\" \"gone\" x\/"} ]`},
		{replace, chat, `"messages":[{"role":"system","content":[{"type":"text","text":"gone"}]}]`, `"messages":[{"role":"system","content":""}]`},
		{replace, responses, `"instructions":"a gone","input":"old"`, `"instructions":"a ","input":"old"`},
		{replace, messages, `"system":[{"type":"text","text":"gone"},{"type":"text","text":"a"}]`, `"system":[{"type":"text","text":"a"}]`},
		{replace, generate, `"systemInstruction":{"parts":[{"text":"\ud83d gone!"}]}`, `"systemInstruction":{"parts":[{"text":"\ud83d !"}]}`},
		{[]*correction.Instruction{{Add: "old"}, replace[0], add[0]}, messages, `"system":"agone"`, `"system":"a\n\nold\n\nN"`},
	} {
		rt, e, body := readRequest(t, tc.path, tc.from)
		_, _, want := readRequest(t, tc.path, tc.want)
		if got, ok := Apply(rt.API, body, tc.all...); !ok || string(got) != string(want) || FindAccess(&rt, &e) != correction.PromptEditable {
			t.Errorf("%s: ok is %v\ngot  %swant %s", tc.path, ok, got, want)
		}
	}
}

func TestApply_FailsOnUnknownFormsAndGrowth(t *testing.T) {
	t.Parallel()
	long := &correction.Instruction{Replace: []correction.Replacement{{Old: "a", New: strings.Repeat("b", 4096)}}}
	for _, system := range []string{"7", `"` + strings.Repeat("a", 300) + `"`} {
		if _, ok := Apply("anthropic.messages", []byte(`{"system":`+system+"}"), long, &correction.Instruction{Add: "N"}); ok {
			t.Errorf("the system prompt %.9s was changed", system)
		}
	}
}

func TestFindAccess_RequestsWithoutAnEditablePrompt(t *testing.T) {
	t.Parallel()
	for want, requests := range map[correction.PromptAccess][][2]string{
		correction.PromptUnseen: {
			{responses, `"prompt":{"id":"p"}`}, {generate, `"cachedContent":"c"`}, {chat, `"extra_body":{"google":{"cached_content":"c"}}`},
			{"/v1/completions", `"prompt":"a"`}, {"/api/generate", `"raw":true`}, {"/api/generate", `"template":"a"`},
			{"/v1/batches", `"input_file_id":"f","endpoint":"/v1/responses"`}, {"/v1/realtime/sessions", `"voice":"a"`},
		},
		correction.PromptNone: {
			{"/v1/embeddings", `"input":"a"`}, {"/v1/images/generations", `"prompt":"a"`}, {"/v1/batches", `"input_file_id":"f","endpoint":"/v1/embeddings"`},
		},
	} {
		for _, r := range requests {
			if rt, e, _ := readRequest(t, r[0], r[1]); FindAccess(&rt, &e) != want {
				t.Errorf("%s: got %d, want %d", r, FindAccess(&rt, &e), want)
			}
		}
	}
}

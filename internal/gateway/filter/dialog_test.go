package filter

import (
	"strings"
	"testing"

	"andon/internal/wire"
)

// Each text is a word that begins with "old" or "new". The newest turn must have exactly the new ones.
func TestNewestTurn_HasAllThatIsNew(t *testing.T) {
	const chat, responses = "/v1/chat/completions", "/v1/responses"
	const history = `{"role":"user","content":"old1"},{"role":"assistant","content":"old2"},`
	for name, c := range map[string]struct{ path, body string }{
		"system prompt and tools": {chat, `{"messages":[{"role":"system","content":"old1"},{"role":"developer","content":"old2"},
			{"role":"user","content":"new1"}],"tools":[{"type":"function","function":{"name":"old3"}}]}`},
		"several user messages":  {chat, `{"messages":[` + history + `{"role":"user","content":"new1"},{"role":"user","content":"new2"}]}`},
		"a later system message": {chat, `{"messages":[` + history + `{"role":"system","content":"new1"},{"role":"user","content":"new2"}]}`},
		"a prefilled response":   {chat, `{"messages":[` + history + `{"role":"user","content":"new1"},{"role":"assistant","content":"new2"}]}`},
		"no text after a prefill": {chat, `{"messages":[{"role":"user","content":"new1"},{"role":"assistant","content":"new2"},
			{"role":"system","content":"new3"},{"role":"user","content":""}]}`},
		"documents": {chat, `{"documents":[{"text":"new1"}],"messages":[` + history + `{"role":"user","content":"new2"}]}`},
		"tool results": {chat, `{"messages":[{"role":"user","content":"old1"},{"role":"assistant","tool_calls":[{"function":{"arguments":"old2"}}]},
			{"role":"tool","content":"new1"},{"role":"tool","content":"new2"}]}`},
		"Responses, calls between outputs": {responses, `{"instructions":"old0","input":[{"role":"user","content":"old1"},
			{"type":"function_call","arguments":"old2"},{"type":"function_call_output","output":"new1"},
			{"type":"function_call","arguments":"new2"},{"type":"function_call_output","output":"new3"}]}`},
		"Responses, one text": {responses, `{"instructions":"old1","input":"new1"}`},
		"Anthropic": {"/v1/messages", `{"messages":[` + history + `{"role":"user","content":[{"type":"tool_result","content":"new1"},
			{"type":"text","text":"new2"}]}],"system":[{"type":"text","text":"old3"}]}`},
		"Gemini": {"/v1beta/models/m:generateContent", `{"systemInstruction":{"parts":[{"text":"old0"}]},"contents":[{"parts":[{"text":"old1"}]},
			{"role":"model","parts":[{"text":"old2"}]},{"role":"user","parts":[{"functionResponse":{"response":{"a":"new1"}}}]}]}`},
		"Bedrock": {"/model/m/converse", `{"system":[{"text":"old0"}],"messages":[{"role":"user","content":[{"text":"old1"}]},
			{"role":"assistant","content":[{"text":"old2"}]},{"role":"user","content":[{"toolResult":{"content":[{"text":"new1"}]}}]},
			{"role":"assistant","content":[{"text":"new2"}]}],"toolConfig":{"tools":[{"toolSpec":{"name":"old3"}}]}}`},
		"Ollama":     {"/api/generate", `{"system":"old1","prompt":"new1"}`},
		"embeddings": {"/v1/embeddings", `{"input":["new1","new2"]}`},
	} {
		w, rt := target(t, c.path)
		pieces := w.AppendInputs(nil, rt, []byte(c.body), new([]byte))
		latest := joinPieces(pieces, (*wire.Piece).IsLatest)
		if strings.Contains(latest, "old") || strings.Count(latest, "new") != strings.Count(c.body, "new") {
			t.Errorf("%s: the newest turn is %q", name, latest)
		}
		if !ReadDialog(w, rt, []byte(c.body)).HasPrompt() {
			t.Errorf("%s: the dialog has no prompt", name)
		}
	}
}

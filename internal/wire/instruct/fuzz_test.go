package instruct

import (
	"bytes"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// FuzzApply checks that an accepted request is still accepted after its system prompt was changed, that it names the
// same model, and that it has the added text.
func FuzzApply(f *testing.F) {
	paths := []string{chat, responses, messages, generate, "/api/chat", "/api/generate", "/model/anthropic.claude-x-v1:0/converse"}
	for i := range paths {
		f.Add(uint8(i), []byte(`{"model":"m","max_tokens":1,"messages":[{"role":"system","content":[{"type":"text","text":"old"}]},`+user+`]}`))
		f.Add(uint8(i), []byte(`{"model":"m","system":"\u006fld","instructions":null,"system_instruction":{"parts":[{"text":"old"}]}}`))
	}
	change := &correction.Instruction{Add: "Be brief.", Replace: []correction.Replacement{{Old: "old", New: `"new"`}}}
	f.Fuzz(func(t *testing.T, path uint8, body []byte) {
		w, rt, ok := wires.Match("POST", paths[int(path)%len(paths)], "", func(string) string { return "" })
		if !ok {
			t.Fatal("the route is unknown")
		}
		var before, after wire.Envelope
		if w.Read(rt, body, &before) != nil || FindAccess(&rt, &before) != correction.PromptEditable {
			return
		}
		changed, ok := Apply(rt.API, body, change)
		if !ok || findLayout(rt.API).member == "" && before.Messages == 0 { // A chat without messages generates nothing.
			return
		}
		if err := w.Read(rt, changed, &after); err != nil || after.Model != before.Model || !bytes.Contains(changed, []byte(change.Add)) {
			t.Fatalf("%s: %q became %q: %v", rt.API, body, changed, err)
		}
	})
}

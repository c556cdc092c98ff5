package wires

import (
	"errors"
	"testing"

	"andon/internal/wire"
)

// A clamped request stays valid for its provider: members that depend on the clamped one
// change as well.
func TestOtherMembersFollowAClamp(t *testing.T) {
	const messages, chat, gemini = "/v1/messages", "/v1/chat/completions", "/v1beta/models/m:generateContent"
	for _, c := range []struct {
		name, target, body string
		change             wire.Change
		want               string
	}{
		{"a budget stays below the bound", messages, `{"model":"m","max_tokens":20000,"thinking":{"type":"enabled","budget_tokens":10000}}`,
			wire.Change{OutputTokens: 2000, Temperature: -1}, `{"model":"m","max_tokens":2000,"thinking":{"type":"enabled","budget_tokens":1024}}`},
		{"thoughts and answer keep their parts", messages, `{"model":"m","max_tokens":20000,"thinking":{"type":"enabled","budget_tokens":15000}}`,
			wire.Change{OutputTokens: 4000, Temperature: -1}, `{"model":"m","max_tokens":4000,"thinking":{"type":"enabled","budget_tokens":3000}}`},
		{"the least budget, and an answer", messages, `{"model":"m","max_tokens":3000,"thinking":{"type":"enabled","budget_tokens":2000}}`,
			wire.Change{OutputTokens: 1500, Temperature: -1}, `{"model":"m","max_tokens":1500,"thinking":{"type":"enabled","budget_tokens":1024}}`},
		{"the least budget would leave no answer", messages, `{"model":"m","max_tokens":3000,"thinking":{"type":"enabled","budget_tokens":2000}}`,
			wire.Change{OutputTokens: 1100, Temperature: -1}, `{"model":"m","max_tokens":1100}`},
		{"a fallback has a bound of its own", messages, `{"model":"m","max_tokens":20000,"fallbacks":[{"model":"f","max_tokens":2000,"thinking":{"type":"enabled","budget_tokens":1500}}]}`,
			wire.Change{OutputTokens: 2000, Temperature: -1}, `{"model":"m","max_tokens":2000,"fallbacks":[{"model":"f","max_tokens":2000,"thinking":{"type":"enabled","budget_tokens":1500}}]}`},
		{"Gemini's thoughts keep their part", gemini, `{"generationConfig":{"maxOutputTokens":3000,"thinkingConfig":{"thinkingBudget":2000}}}`,
			wire.Change{OutputTokens: 500, Temperature: -1}, `{"generationConfig":{"maxOutputTokens":500,"thinkingConfig":{"thinkingBudget":333}}}`},
		{"a budget without a bound", gemini, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":2000}}}`,
			wire.Change{OutputTokens: 500, Temperature: -1}, `{"generationConfig":{"maxOutputTokens":500,"thinkingConfig":{"thinkingBudget":250}}}`},
		{"a budget above its bound", gemini, `{"generationConfig":{"maxOutputTokens":1000,"thinkingConfig":{"thinkingBudget":8000}}}`,
			wire.Change{OutputTokens: 500, Temperature: -1}, `{"generationConfig":{"maxOutputTokens":500,"thinkingConfig":{"thinkingBudget":250}}}`},
		{"there is no room to think", messages, `{"model":"m","max_tokens":20000,"thinking":{"type":"enabled","budget_tokens":10000},"context_management":{"edits":[{"type":"clear_thinking_20251015","keep":"all"},{"type":"clear_tool_uses_20250919"}]}}`,
			wire.Change{OutputTokens: 1024, Temperature: -1}, `{"model":"m","max_tokens":1024,"context_management":{"edits":[{"type":"clear_tool_uses_20250919"}]}}`},
		{"thinking that has no budget stays", messages, `{"model":"m","max_tokens":20000,"thinking":{"type":"adaptive"}}`,
			wire.Change{OutputTokens: 100, Temperature: -1}, `{"model":"m","max_tokens":100,"thinking":{"type":"adaptive"}}`},
		{"an advisor has a least of its own", messages, `{"model":"m","max_tokens":9000,"tools":[{"type":"advisor_20260301","name":"advisor","model":"b","max_tokens":4000}]}`,
			wire.Change{OutputTokens: 500, Temperature: -1}, `{"model":"m","max_tokens":500,"tools":[{"type":"advisor_20260301","name":"advisor","model":"b","max_tokens":1024}]}`},
		{"an advisor below the bound", messages, `{"model":"m","max_tokens":9000,"tools":[{"type":"advisor_20260301","name":"advisor","model":"b","max_tokens":4000}]}`,
			wire.Change{OutputTokens: 5000, Temperature: -1}, `{"model":"m","max_tokens":5000,"tools":[{"type":"advisor_20260301","name":"advisor","model":"b","max_tokens":4000}]}`},
		{"no temperature beside thinking", messages, `{"model":"m","max_tokens":9000,"thinking":{"type":"adaptive"}}`,
			wire.Change{Temperature: 0.2}, `{"temperature":0.2,"model":"m","max_tokens":9000}`},
		{"a temperature takes the place of top_p", messages, `{"model":"m","top_p":0.9,"max_tokens":9000}`,
			wire.Change{Temperature: 0.2}, `{"model":"m","temperature":0.2,"max_tokens":9000}`},
		{"thinking that lost its place", messages, `{"model":"m","max_tokens":9000,"thinking":{"type":"enabled","budget_tokens":2000}}`,
			wire.Change{NoThinking: true, Temperature: -1}, `{"model":"m","max_tokens":9000}`},
		{"a router's budget", chat, `{"model":"m","max_tokens":9000,"reasoning":{"max_tokens":4000}}`,
			wire.Change{OutputTokens: 2000, Temperature: -1}, `{"model":"m","max_tokens":2000,"reasoning":{"max_tokens":888}}`},
		{"Anthropic's members behind such a server", chat, `{"model":"m","max_tokens":9000,"thinking":{"type":"enabled","budget_tokens":4000}}`,
			wire.Change{OutputTokens: 500, Temperature: -1}, `{"model":"m","max_tokens":500}`},
		{"Gemini's budget", gemini, `{"generationConfig":{"maxOutputTokens":9000,"thinkingConfig":{"thinkingBudget":4000}}}`,
			wire.Change{OutputTokens: 2000, Temperature: -1}, `{"generationConfig":{"maxOutputTokens":2000,"thinkingConfig":{"thinkingBudget":888}}}`},
		{"Gemini's own choice", gemini, `{"generationConfig":{"maxOutputTokens":9000,"thinkingConfig":{"thinkingBudget":-1}}}`,
			wire.Change{OutputTokens: 2000, Temperature: -1}, `{"generationConfig":{"maxOutputTokens":2000,"thinkingConfig":{"thinkingBudget":1000}}}`},
		{"nothing is said of thinking", gemini, `{"contents":[]}`,
			wire.Change{ReasoningTokens: 300, Budget: true, Temperature: -1, For: "gemini-2.5-flash"}, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":300}},"contents":[]}`},
		{"nor in a configuration", gemini, `{"generationConfig":{"topK":1}}`,
			wire.Change{ReasoningTokens: -1, Budget: true, Temperature: -1, For: "gemini-2.5-flash"}, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":0},"topK":1}}`},
		{"thoughts are shown, and not bounded", gemini, `{"generationConfig":{"thinkingConfig":{"includeThoughts":true}}}`,
			wire.Change{ReasoningTokens: 300, Budget: true, Temperature: -1, For: "gemini-2.5-flash"}, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":300,"includeThoughts":true}}}`},
		{"a budget that is null", gemini, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":null}}}`,
			wire.Change{ReasoningTokens: 300, Budget: true, Temperature: -1, For: "gemini-2.5-flash"}, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":300}}}`},
		{"Pro thinks more than that", gemini, `{}`, wire.Change{ReasoningTokens: 100, Budget: true, Temperature: -1, For: "gemini-2.5-pro"}, ""},
		{"Flash-Lite does not think a little", gemini, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":4000}}}`,
			wire.Change{ReasoningTokens: 300, Temperature: -1, For: "gemini-2.5-flash-lite"}, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":0}}}`},
		{"Pro thinks in any case", gemini, `{"generationConfig":{"maxOutputTokens":900,"thinkingConfig":{"thinkingBudget":400}}}`,
			wire.Change{OutputTokens: 100, Temperature: -1, For: "gemini-2.5-pro"}, `{"generationConfig":{"maxOutputTokens":100,"thinkingConfig":{"thinkingBudget":128}}}`},
		{"Pro can not think so little", gemini, `{"generationConfig":{"thinkingConfig":{"thinkingBudget":4000}}}`,
			wire.Change{ReasoningTokens: 100, Temperature: -1, For: "gemini-2.5-pro"}, ""},
	} {
		w, rt := target(t, c.target)
		var e wire.Envelope
		if err := w.Read(rt, []byte(c.body), &e); err != nil {
			t.Fatal(err)
		}
		got, err := wire.Rewrite(nil, []byte(c.body), &e, &c.change)
		if c.want == "" {
			if !errors.Is(err, wire.ErrBudget) {
				t.Errorf("%s: %s, %v", c.name, got, err)
			}
			continue
		}
		if err != nil || string(got) != c.want {
			t.Errorf("%s:\ngot  %s, %v\nwant %s", c.name, got, err, c.want)
		}
	}
}

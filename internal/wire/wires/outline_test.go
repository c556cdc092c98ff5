package wires

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/turns"
)

// messageForms has the kinds of messages in each API. A number replaces each #.
var messageForms = []struct {
	path, start string
	messages    []string
}{
	{"/v1/chat/completions", `{"model":"m","messages":[`, []string{
		`{"role":"system","content":"rules"}`,
		`{"role":"user","content":"text #"}`,
		`{"role":"user","content":[{"type":"image_url","image_url":{"url":"u"}}]}`,
		`{"role":"assistant","content":"answer #"}`,
		`{"tool_calls":[{"function":{"name":"a#"}},{"function":{"name":"b#"}}],"role":"assistant"}`,
		`{"role":"tool","content":"result #"}`,
		`null`,
	}},
	{"/v1/responses", `{"model":"m","input":[`, []string{
		`{"role":"user","content":[{"type":"input_text","text":"text #"}]}`,
		`{"role":"assistant","content":"answer #"}`,
		`{"type":"reasoning","content":[{"text":"thought #"}]}`,
		`{"type":"function_call","name":"a#"}`,
		`{"type":"function_call_output","output":"result #"}`,
	}},
	{"/v1/messages", `{"model":"m","system":"rules","messages":[`, []string{
		`{"role":"user","content":"text\n#"}`,
		`{"role":"user","content":[{"type":"tool_result","content":"result #"},{"type":"text","text":"text #"}]}`,
		`{"role":"assistant","content":[{"type":"tool_use","name":"a#","input":{"text":"x"}}]}`,
		`{"role":"assistant","content":"answer #"}`,
	}},
	{"/v1beta/models/m:generateContent", `{"contents":[`, []string{
		`{"parts":[{"text":"text #"}]}`,
		`{"role":"user","parts":[{"text":"text # \ud800"}]}`,
		`{"role":"model","parts":[{"functionCall":{"name":"a#"}}]}`,
		`{"role":"user","parts":[{"functionResponse":{"name":"a#","response":{"text":"result"}}}]}`,
	}},
}

// A filter reads the whole body, and has to find the texts whose fingerprints a gateway has made from the outline.
func TestOutline_FindsTheSameTurnsAsTheWholeBody(t *testing.T) {
	const maxCalls = 3
	random := rand.New(rand.NewPCG(7, 8))
	var e wire.Envelope
	var whole, outlined turns.Conversation
	for _, api := range messageForms {
		w, route := target(t, api.path)
		for round := range 300 {
			count := random.IntN(25)
			wantOutline := count
			if round == 0 {
				count = 5000
				wantOutline = 0 // There are too many messages.
			}
			var messages []string
			for i := range count {
				form := api.messages[random.IntN(len(api.messages))]
				messages = append(messages, strings.ReplaceAll(form, "#", fmt.Sprint(i)))
			}
			body := []byte(api.start + strings.Join(messages, ", ") + "]}")
			if err := w.Read(route, body, &e); err != nil || len(e.Outline) != wantOutline {
				t.Fatalf("%s: the outline has %d of %d messages: %v", api.path, len(e.Outline), count, err)
			}

			whole.Read(body)
			outlined.ReadOutlined(body, e.Outline, maxCalls)
			lastCalls := whole.Called[max(len(whole.Called)-maxCalls, 0):]
			if !slices.EqualFunc(outlined.Texts, whole.Texts, bytes.Equal) || !slices.Equal(outlined.Called, lastCalls) {
				t.Fatalf("got %q and %q, want %q and %q in %s", outlined.Texts, outlined.Called, whole.Texts, lastCalls, body)
			}
		}
	}
}

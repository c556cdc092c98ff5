package gateway

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/eventstream"
	"andon/signaltype"
)

func TestAnswerWithin_NeedsContent(t *testing.T) {
	t.Parallel()
	const (
		messages = `{"model":"sim-large","stream":true,"max_tokens":9,"messages":[{"role":"user","content":"a"}]}`
		contents = `{"contents":[{"parts":[{"text":"a"}]}]}`
	)
	streamed := chat("sim-large", "a", withStream)
	for _, c := range []struct{ name, path, request, kind, response string }{
		{"chat", chatPath, streamed, eventsType, ": PROCESSING\n\n" + roleChunk + "data: keep-alive\n\n"},
		{"JSON", chatPath, chat("sim-large", "a"), "application/json", "\n \n"},
		{"messages", "/v1/messages", messages, eventsType, "event: message_start\ndata: {\"type\":\"message_start\",\"message\":{\"id\":\"m\"}}\n\nevent: ping\ndata: {\"type\":\"ping\"}\n\n"},
		{"responses", "/v1/responses", `{"model":"sim-large","stream":true,"input":"a"}`, eventsType, "data: {\"type\":\"response.created\",\"response\":{\"instructions\":\"a\"}}\n\n"},
		{"Gemini", "/v1beta/models/sim-large:streamGenerateContent", contents, "", `[{"candidates":[{"content":{"role":"model"}}]}`},
		{"Ollama", "/api/chat", chat("sim-large", "a"), "application/x-ndjson", "{\"message\":{\"content\":\"\"},\"done\":false}\n"},
		{"Bedrock", "/model/sim-large/converse-stream", converseHello, eventstream.ContentType, string(eventstream.AppendEvent(nil, "messageStart", []byte(`{"role":"assistant"}`)))},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p := newPlane(t)
				signals := p.signals()
				m := startScriptedModel(t, p, func(config *Config) {
					config.Upstreams[0].AnswerWithin = 300 * time.Millisecond
					config.KeepAlive = 20 * time.Millisecond
					config.Models[0].OnFailing = ""
					config.Models[0].OnWithdrawn = ""
					for i := range config.Upstreams {
						switch c.name {
						case "Bedrock":
							config.Upstreams[i].Wire = "bedrock"
						case "Ollama":
							config.Upstreams[i].Server = "ollama"
						}
					}
				})
				a := m.ask(cannedReply{status: 200, kind: c.kind, body: c.response, wait: make(chan struct{})}, c.path, c.request)
				if strings.TrimSpace(a.body) != fallbacksBody { // On a slow machine, keep-alives come first.
					t.Errorf("the caller got %d %q", a.status, a.body)
				}
				all := signals(m.stop)
				m.stop = func() {}
				wantCounts(t, all, signaltype.UpstreamFailing, map[string]int64{"provider:large timeout": 1})
			})
		})
	}
}

func TestAnswerWithin_PassesResponsesOnUnchanged(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), func(c *Config) { c.Upstreams[0].AnswerWithin = time.Hour })
		streamed := chat("sim-large", "a", withStream)
		for _, reply := range []cannedReply{
			{status: 200, kind: eventsType, body: ": ping\n\n" + roleChunk + textChunk + "data: [DONE]\n\n"},
			{status: 200, kind: eventsType, body: roleChunk + "data: [DONE]\n\n"},
			{status: 200, body: "\n\n" + goodReply.body},
		} {
			if a := m.ask(reply, chatPath, streamed); a.body != reply.body {
				t.Errorf("%q became %q", reply.body, a.body)
			}
		}
		for name, reply := range map[string]cannedReply{
			"an error":           {status: 200, kind: eventsType, body: roleChunk + outageChunk},
			"a flood of pings":   {status: 200, kind: eventsType, body: strings.Repeat(": "+strings.Repeat("x", 8000)+"\n\n", 200) + textChunk},
			"a flood of padding": {status: 200, body: strings.Repeat(" ", 4*maxObserved) + goodReply.body},
		} {
			if a := m.ask(reply, chatPath, streamed); a.body != fallbacksBody {
				t.Errorf("after %s, the caller got %d and %d bytes", name, a.status, len(a.body))
			}
		}
	})
}

package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/order"
)

// declinePrompts has the flag that the simulator's response to each prompt gets.
var declinePrompts = map[string]string{"sim: decline=1": "true", "sim: tokens=200": "false", "sim: error=500": "absent", "sim: error=400": "absent"}

// expectDeclined checks the flag of the newest of so many records.
func expectDeclined(t *testing.T, g *Gateway, count int, about, want string) order.RecordedRequest {
	t.Helper()
	r := awaitRecords(t, g, count)[0]
	got := "absent"
	if r.Declined != nil {
		got = strconv.FormatBool(*r.Declined)
	}
	if got != want {
		t.Errorf("%s: declined is %s, want %s: %+v", about, got, want, r)
	}
	time.Sleep(time.Millisecond) // The next record must be newer.
	return r
}

func TestDeclined_EveryAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), nil)
		requests := [][2]string{
			{"/v1/completions", `{"model":"sim-large","max_tokens":500,"prompt":%q}`},
			{"/v1/completions", `{"model":"sim-large","max_tokens":500,"stream":true,"prompt":%q}`},
			{chatPath, `{"model":"sim-large","n":3,"stream":true,"messages":[{"role":"user","content":%q}]}`},
			{"/v1beta/models/sim-large:streamGenerateContent", spoken[3].stream},
		}
		for _, api := range spoken {
			requests = append(requests, [2]string{api.path, api.stream}, [2]string{api.plainPath, api.plain})
		}
		count := 0
		for prompt, want := range declinePrompts {
			for _, request := range requests {
				body := said(request[1], prompt)
				send(t, g, request[0], body)
				count++
				r := expectDeclined(t, g, count, request[0]+" "+body, want)
				if r.IsDeclined() && (r.Outcome != order.OutcomeServed || r.Code != "") {
					t.Errorf("a phrase has changed the outcome, or counts as the provider's refusal: %+v", r)
				}
			}
		}
	})
}

func TestDeclined_BedrockAndOllama(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		count := 0
		for prompt, want := range declinePrompts {
			for _, route := range bedrockRoutes {
				send(t, k.g, route.path(), fmt.Sprintf(route.format, prompt, ""))
				count++
				expectDeclined(t, k.g, count, route.action+" "+prompt, want)
			}
		}
		_, g, _ := startOllama(t)
		for i, stream := range []string{`,"stream":false`, `,"stream":true`} {
			send(t, g, "/api/chat", chat(g.cfg.Models[0].Name, "hi", stream), "Lines", `{"message":{"content":"`+sim.DeclineText+`"},"done":true}`)
			expectDeclined(t, g, i+1, "Ollama"+stream, "true")
		}
	})
}

func TestDeclined_Realtime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), nil)
		count := 0
		for want, prompts := range map[string][]string{"absent": nil, "false": {"hi"}, "true": {"sim: tokens=200", "sim: decline=1", "hi"}} {
			c := openRealtime(t, g, "?model=sim-large", nil)
			for _, prompt := range prompts {
				c.send(says(prompt), respond)
				c.text()
			}
			c.conn.CloseNow()
			count++
			expectDeclined(t, g, count, fmt.Sprint(prompts), want)
		}
	})
}

func TestDeclined_BehindEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, nil)
		s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))
		s.Send(envoy.ResponseHeaders(false, ":status", "200"), envoy.ResponseBody(saidWhole(sim.DeclineText), true))
		s.Expect("request_body", "response_headers", "response_body")
		expectDeclined(t, g, 1, "behind Envoy", "true")
	})
}

func TestDeclined_ProvidersMarks(t *testing.T) {
	t.Parallel()
	const filtered = `{"choices":[{"index":0,"delta":{},"finish_reason":"content_filter"}]}`
	longStream := strings.Repeat("data: "+saidPart("Bonjour. ")+"\n\n", 100) + "data: " + filtered + "\n\ndata: [DONE]\n\n"
	for name, test := range map[string]struct {
		path     string
		status   int
		response string
	}{
		"another language":  {chatPath, 200, `{"choices":[{"message":{"content":null,"refusal":"Non."}}]}`},
		"after the opening": {chatPath, 200, longStream},
		"an error":          {chatPath, 400, `{"error":{"code":"content_filter"}}`},
		"no text":           {"/v1/messages", 200, `{"type":"message","content":[],"stop_reason":"refusal"}`},
		"an image":          {"/v1/images/generations", 400, `{"error":{"code":"moderation_blocked"}}`},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				isStream := test.response == longStream
				pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
					if isStream {
						w.Header().Set("Content-Type", "text/event-stream")
					}
					w.WriteHeader(test.status)
					io.WriteString(w, test.response)
				})
				g := newPlane(t).start(startSim(t), toProvider(pr, ""))
				send(t, g, test.path, chat("sim-large", "hi", fmt.Sprintf(`,"stream":%t`, isStream)))
				expectDeclined(t, g, 1, name, "true")
			})
		})
	}
}

package gateway

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// randomEvents returns the data of many events in one format, which has a verb for the text.
func randomEvents(rnd *rand.Rand, format string, count int) (events []string) {
	rare := []string{"usage", `\"name\"`, `\"error\"`, `a, \u00e9\n`, "", strings.Repeat("long ", 2000)}
	for range count {
		text := strings.Repeat("ab", 1+rnd.IntN(12))
		if rnd.IntN(80) == 0 {
			text = rare[rnd.IntN(len(rare))]
		}
		events = append(events, fmt.Sprintf(format, text))
	}
	return events
}

// Events whose lines end with CRLF are never searched together, so they show what reading each event gives.
func TestStreamInBulk_CountsLikeSingleEvents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			messagesText = `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"%s"}  }`
			messagesCall = `{"type":"content_block_start","index":1,"content_block":{"type":"tool_use","id":"t","name":"run_sql","input":{}}}`
			messagesArgs = `{"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":"%s"}}`
			chatStart    = `{"id":"c","object":"chat.completion.chunk","model":"sim-large","choices":[{"index":0,"delta":`
			chatText     = chatStart + `{"content":"%s"}}],"usage":null}`
			chatCall     = chatStart + `{"tool_calls":[{"index":0,"id":"t","function":{"name":"run_sql"}}]}}],"usage":null}`
			chatArgs     = chatStart + `{"tool_calls":[{"index":0,"function":{"arguments":"%s"}}]}}],"usage":null}`
		)
		var response atomic.Pointer[string]
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, *response.Load())
		})
		g := newPlane(t).start(startSim(t), toProvider(pr, "provider-key"))
		rnd := rand.New(rand.NewPCG(5, 6))
		requests := 0
		for _, tc := range []struct{ path, tools, text, call, args, last string }{
			{"/v1/messages", `,"tools":[{"name":"run_sql"}]`, messagesText, messagesCall, messagesArgs, `{"type":"message_stop"}`},
			{"/v1/messages", "", messagesText, messagesCall, messagesArgs, `{"type":"message_delta","usage":{"output_tokens":9000}}`},
			{chatPath, offersSQL, chatText, chatCall, chatArgs, "[DONE]"},
			{chatPath, "", chatText, chatCall, chatArgs, chatStart + `{}}],"error":{"type":"server_error"}}`},
		} {
			events := append(randomEvents(rnd, tc.text, 600), tc.call)
			events = append(events, randomEvents(rnd, tc.args, 100)...)
			events = append(events, fmt.Sprintf(tc.args, "; DROP TABLE users"), tc.last)
			var records []string
			for _, end := range []string{"\r\n\r\n", "\n\n"} {
				stream := "data: " + strings.Join(events, end+"data: ") + end
				response.Store(&stream)
				got := send(t, g, tc.path, chat("sim-large", "hi", tc.tools, `,"stream":true,"max_tokens":64000`))
				if got.body != stream {
					t.Fatalf("%s: status %d and %d bytes, want the provider's %d bytes", tc.path, got.status, len(got.body), len(stream))
				}
				requests++
				r := awaitRecords(t, g, requests)[0]
				if r.OutputTokens < 600 || tc.tools != "" && len(r.Tools) != 1 {
					t.Errorf("%s: the record lacks tokens or the tool call: %+v", tc.path, r)
				}
				records = append(records, fmt.Sprintln(r.Outcome, r.Code, r.OutputTokens, listCalls(r.Tools)))
			}
			if records[0] != records[1] {
				t.Errorf("%s: single events give %q, but events in bulk %q", tc.path, records[0], records[1])
			}
		}
	})
}

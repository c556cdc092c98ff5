package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// billing is a gateway with a limit on output tokens and one on spend. Output costs $50 for a million tokens, and
// input $10.
type billing struct {
	*plane
	g             *Gateway
	tokens, spend string // IDs of the limits
}

func pricedAt(pr *provider) func(*Config) {
	return func(c *Config) {
		toProvider(pr, "provider-key")(c)
		pass(c)
		c.Models[0].Fallback = ""
		c.Models[0].Price = settings.Price{InputPerM: "10", OutputPerM: "50"}
	}
}

func startBilling(t *testing.T, pr *provider, dollars string) *billing {
	t.Helper()
	b := &billing{plane: newPlane(t)}
	b.g = b.start(startSim(t), pricedAt(pr))
	b.g.jobs.Pace = time.Millisecond
	b.tokens = b.apply(1, rateBy("output_tokens", 10_000_000, "1h"))
	b.spend = b.apply(1, spendOf(dollars))
	return b
}

func (b *billing) used(id string) int64 {
	return b.g.limits.Used(b.g.limits.Now(b.g.clock.Mono()), func(rule string) bool { return rule == id }, 1)[id].Used
}

// checkCharge waits until no request runs, and compares what the limits have counted.
func (b *billing) checkCharge(input, output int64) {
	b.t.Helper()
	want := [...]int64{output, 10*input + 50*output}
	for deadline := time.Now().Add(generous); ; time.Sleep(time.Millisecond) {
		got := [...]int64{b.used(b.tokens), b.used(b.spend)}
		if got == want && b.g.live.len() == 0 {
			return
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("the limits have counted %d tokens and millionths of a dollar, want %d", got, want)
		}
	}
}

// awaitDeparture waits until the gateway has noticed that the client of its only request has left.
func (b *billing) awaitDeparture() {
	b.await("the client's departure", func() bool {
		left := true
		b.g.live.all(func(c *call) { left = c.state.Load() == gone })
		return left
	})
}

func promptOf(request string) int64 { return int64(len(request))/bytesPerToken + 1 }

func sendEvents(w http.ResponseWriter, data ...string) {
	w.Header().Set("Content-Type", "text/event-stream")
	for _, d := range data {
		io.WriteString(w, "data: "+d+"\n\n")
	}
	w.(http.Flusher).Flush()
}

func TestTally_WaitsForTheUsageOfACompleteAnswer(t *testing.T) {
	t.Parallel()
	const chatUsage = `{"choices":[],"usage":{"prompt_tokens":10,"completion_tokens":30000}}`
	for name, tc := range map[string]struct {
		path, request, usage string
		answer               []string
	}{
		"chat": {"/v1/chat/completions", chat("sim-large", "hi", `,"stream":true`), chatUsage,
			[]string{`{"choices":[{"delta":{"content":"42"}}]}`, `{"choices":[{"delta":{},"finish_reason":"stop"}]}`}},
		"text and reason in one event": {"/v1/chat/completions", chat("sim-large", "hi", `,"stream":true`), chatUsage,
			[]string{`{"choices":[{"delta":{"content":"42"},"finish_reason":"stop"}]}`}},
		"responses": {"/v1/responses", `{"model":"sim-large","input":"hi","stream":true}`,
			`{"type":"response.completed","response":{"usage":{"input_tokens":10,"output_tokens":30000}}}`,
			[]string{`{"type":"response.output_text.delta","delta":"42"}`, `{"type":"response.output_text.done","text":"42"}`}},
		"messages": {"/v1/messages", chat("sim-large", "hi", `,"stream":true,"max_tokens":64000`),
			`{"type":"message_delta","usage":{"output_tokens":30000}}`,
			[]string{`{"type":"message_start","message":{"usage":{"input_tokens":10,"output_tokens":1}}}`,
				`{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"42"}}`, `{"type":"content_block_stop","index":0}`}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				left := make(chan struct{})
				b := startBilling(t, newProvider(t, func(w http.ResponseWriter, r *http.Request) {
					sendEvents(w, tc.answer...)
					<-left
					sendEvents(w, tc.usage)
					<-r.Context().Done()
				}), "100")
				s := openStream(t, b.g, tc.path, tc.request)
				for range tc.answer {
					s.next(t)
				}
				s.resp.Body.Close()
				b.awaitDeparture()
				close(left)
				b.checkCharge(10, 30000)
			})
		})
	}
}

func TestTally_NoRequestSlipsInBeforeTheUsage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		b := startBilling(t, newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			sendEvents(w, `{"choices":[{"delta":{"content":"42"},"finish_reason":"stop"}]}`)
			<-r.Context().Done()
		}), "1")
		request := chat("sim-large", "hi", `,"stream":true`)
		openStream(t, b.g, "/v1/chat/completions", request).next(t)
		if status := openStream(t, b.g, "/v1/chat/completions", request).resp.StatusCode; status != 429 {
			t.Errorf("the next request got status %d", status)
		}
	})
}

func TestTally_EstimatesFromTheDeliveredText(t *testing.T) {
	t.Parallel()
	const deltas, tokens = 70, 70 * 180 / 4
	text := strings.Repeat("x", 180)
	chatEvent := `{"choices":[{"delta":{"content":"` + text + `"}}]}`
	messagesEvent := `{"type":"content_block_delta","index":0,"delta":{"type":"thinking_delta","thinking":"` + text + `"}}`
	const messageStart = `{"type":"message_start","message":{"usage":{"input_tokens":7,"output_tokens":1}}}`
	for _, tc := range []struct{ name, path, first, event, last string }{
		{"client leaves", "/v1/messages", messageStart, messagesEvent, ""},
		{"client leaves and no usage follows", "/v1/chat/completions", chatEvent, chatEvent, `{"choices":[{"finish_reason":"stop"}]}`},
		{"complete", "/v1/chat/completions", chatEvent, chatEvent, "[DONE]"},
		{"complete with usage of zero", "/v1/chat/completions", chatEvent, chatEvent, `{"usage":{"completion_tokens":0}}`},
		{"closed early", "/v1/messages", messageStart, messagesEvent, ""},
		{"broken", "/v1/chat/completions", chatEvent, chatEvent, ""},
		{"stopped", "/v1/chat/completions", chatEvent, chatEvent, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				events := []string{tc.first}
				for range deltas {
					events = append(events, tc.event)
				}
				if tc.last != "" {
					events = append(events, tc.last)
				}
				received := make(chan struct{})
				b := startBilling(t, newProvider(t, func(w http.ResponseWriter, r *http.Request) {
					sendEvents(w, events...)
					<-received
					if tc.name == "broken" {
						panic(http.ErrAbortHandler)
					}
					if tc.name == "stopped" || strings.HasPrefix(tc.name, "client leaves") {
						<-r.Context().Done()
					}
				}), "100")
				request := chat("sim-large", "hi", `,"stream":true,"max_tokens":64000`)
				s := openStream(t, b.g, tc.path, request)
				for range events {
					s.next(t)
				}
				close(received)
				if tc.name == "stopped" {
					b.apply(1, stopLarge)
				} else if strings.HasPrefix(tc.name, "client leaves") {
					s.resp.Body.Close()
				}
				if tc.first == messageStart {
					b.checkCharge(7, 1+tokens)
				} else {
					b.checkCharge(promptOf(request), 180/4+tokens)
				}
			})
		})
	}
}

func TestTally_UnstreamedWithoutUsage(t *testing.T) {
	t.Parallel()
	request := chat("sim-large", "hi", `,"max_tokens":900`)
	for name, output := range map[string]int64{"answered": 200, "client leaves": 900, "stopped": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				arrived := make(chan struct{})
				b := startBilling(t, newProvider(t, func(w http.ResponseWriter, r *http.Request) {
					close(arrived)
					if name != "answered" {
						<-r.Context().Done()
						return
					}
					fmt.Fprintf(w, `{"id":%q,"choices":[{"message":{"content":%[1]q,"reasoning_content":%q}}]}`, strings.Repeat("x", 400), strings.Repeat("y", 400))
				}), "100")
				ctx, leave := context.WithCancel(t.Context())
				defer leave()
				req := must(http.NewRequestWithContext(ctx, "POST", "http://"+b.g.Addr()+"/v1/chat/completions", strings.NewReader(request)))
				req.Header.Set("Content-Type", "application/json")
				req.Header.Set("Authorization", "Bearer "+secret)
				go func() {
					if resp, err := bubble.Client(t).Do(req); err == nil {
						resp.Body.Close()
					}
				}()
				<-arrived
				if name == "client leaves" {
					leave()
				} else if name == "stopped" {
					b.apply(1, stopLarge)
				}
				b.checkCharge(promptOf(request), output)
			})
		})
	}
}

func TestTally_RealtimeResponseThatTheClientLeaves(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		b := &billing{plane: newPlane(t)}
		toSocket := socketProvider(t, func(conn *websocket.Conn) {
			for _, event := range []string{`{"type":"response.created"}`,
				`{"type":"response.output_text.delta","delta":"` + strings.Repeat("x", 400) + `"}`} {
				conn.Write(t.Context(), websocket.MessageText, []byte(event))
			}
			conn.Read(t.Context())
		})
		b.g = b.start(startSim(t), toSocket)
		id := b.apply(1, rateBy("output_tokens", 5000, "1h"))
		c := openRealtime(t, b.g, "?model=sim-large", nil)
		c.want("response.output_text.delta")
		c.conn.CloseNow()
		b.await("the estimate of 100 tokens", func() bool { return b.used(id) == 100 })
	})
}

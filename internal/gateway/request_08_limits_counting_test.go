package gateway

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/lib/testx/bubble"
)

func rateBy(metric string, limit int, window string) string {
	return fmt.Sprintf(`{"kind":"rate","params":{"metric":%q,"limit":%d,"window":%q,"per":"key"},"scope":{"all":true},"reason":"test"}`, metric, limit, window)
}

// Calls that only count tokens are counted separately, on every API, and use none.
func TestCallsThatCountTokensAreCountedApart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, `{"id":"m","input_tokens":9,"totalTokens":9}`)
		})
		for _, c := range []struct{ count, call, body string }{
			{"/v1/messages/count_tokens", "/v1/messages", `{"model":"sim-large","max_tokens":5,"messages":[{"role":"user","content":"x"}]}`},
			{"/v1/responses/input_tokens", "/v1/responses", `{"model":"sim-large","input":"x"}`},
			{"/v1beta/models/sim-large:countTokens", "/v1beta/models/sim-large:generateContent", `{"contents":[{"parts":[{"text":"x"}]}]}`},
		} {
			p, s := newPlane(t), startSim(t)
			g := p.start(s, toProvider(pr, ""))
			p.apply(1, rateBy("requests", 3, "1h"))
			p.apply(1, rateBy("input_tokens", 40, "1h"))
			p.apply(1, `{"kind":"capability","params":{"clamp":{"session_steps":3}},"scope":{"all":true},"reason":"test"}`)
			for i, want := range []int{200, 200, 200, 429} {
				if a := send(t, g, c.count, c.body); a.status != want {
					t.Errorf("%s %d: %d, want %d: %s", c.count, i+1, a.status, want, a.body)
				}
			}
			if a := send(t, g, c.call, c.body); a.status != 200 {
				t.Errorf("%s after counting: %d %s", c.call, a.status, a.body)
			}
		}
	})
}

// A refusal distinguishes reserved from used amounts: if running calls have only reserved the
// rest, the next call may succeed soon, when they have ended.
func TestReservedIsNotUsedUp(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, rateBy("output_tokens", 5000, "1h"))
		var running []*stream
		for range 5 { // each reserves 1,024 tokens, and uses few
			st := openStream(t, g, streamed[0].path, streamed[0].body)
			st.next(t)
			running = append(running, st)
		}
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello"))
		if wait, _ := strconv.Atoi(a.header.Get("Retry-After")); a.status != 429 || wait < 1 || wait > 2 || a.header.Get("X-Should-Retry") != "true" || !strings.Contains(a.body, "reserved for requests that are still running") {
			t.Errorf("%d %v %s", a.status, a.header, a.body)
		}
		for _, st := range running {
			st.resp.Body.Close()
		}
		p.await("room when they have ended", func() bool {
			return send(t, g, "/v1/chat/completions", chat("sim-large", "hello")).status == 200
		})
		p.await("the limit is used up", func() bool { // an answer gets what is left while others still run
			a = send(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=6000"))
			// A response that exceeds what is left is withheld, also with 429, but names no time to wait.
			return a.status == 429 && strings.Contains(a.body, `"retry_after"`) && !strings.Contains(a.body, "reserved")
		})
		_, after, _ := strings.Cut(a.body, `"retry_after":`)
		after, _, _ = strings.Cut(after, ",")
		if wait, _ := strconv.Atoi(after); a.status != 429 || a.header.Get("X-Should-Retry") != "false" || strings.Contains(a.body, "reserved") || wait < 2 {
			t.Errorf("used up: %d %v %s", a.status, a.header, a.body)
		}
	})
}

// A gateway that has used its part of a shared limit must not tell callers that the limit is used up.
func TestAUsedPartIsNotAUsedLimit(t *testing.T) {
	t.Parallel()
	most := int64(100)
	rule := &correction.Rule{Correction: &correction.Correction{Kind: correction.Rate, Params: correction.Params{Metric: "requests", Limit: &most}}}
	if usedUp, part := held(rule, limit.Denial{}), held(rule, limit.Denial{Share: true}); usedUp != "" || part == "" {
		t.Errorf("explanation of a used limit: %q; of a used part: %q", usedUp, part)
	}
}

// A limit counts all tokens that the provider counts, but cached ones only if the metric
// includes them.
func TestAllThatAProviderCounts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const compacted = `{"id":"m","type":"message","content":[],"usage":{"input_tokens":4000,"output_tokens":100,"iterations":[{"type":"compaction","input_tokens":150000,"output_tokens":900},{"type":"message","input_tokens":4000,"output_tokens":100}]}}`
		const cached = `{"id":"m","type":"message","content":[],"usage":{"input_tokens":100,"cache_read_input_tokens":90000,"output_tokens":10}}`
		const ran = `{"id":"m","type":"message","content":[{"type":"server_tool_use","name":"web_search","id":"s","input":{}}],"usage":{"input_tokens":100,"output_tokens":10,"server_tool_use":{"web_search_requests":7}}}`
		for _, c := range []struct {
			answer, metric string
			limit, passes  int
		}{
			{compacted, "input_tokens", 100_000, 1}, {compacted, "total_tokens", 100_000, 1}, {compacted, "output_tokens", 2000, 2},
			{cached, "input_tokens", 100_000, 2}, {cached, "uncached_input_tokens", 450, 5}, {ran, "tool_calls", 10, 2},
		} {
			pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, c.answer) })
			p, s := newPlane(t), startSim(t)
			g := p.start(s, toProvider(pr, ""))
			p.apply(1, rateBy(c.metric, c.limit, "1h"))
			passed := 0
			for range 8 {
				if send(t, g, "/v1/messages", `{"model":"sim-large","max_tokens":50,"messages":[{"role":"user","content":"x"}],"tools":[{"type":"web_search_20250305","name":"web_search"}]}`).status == 200 {
					passed++
				}
			}
			if passed != c.passes {
				t.Errorf("%s at most %d: %d calls passed, want %d", c.metric, c.limit, passed, c.passes)
			}
		}
	})
}

// For a complete stream, the usage that the provider reports counts, not the number of events.
func TestAStreamCountsWhatItReports(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for _, data := range []string{`{"type":"message_start","message":{"id":"m","model":"m","usage":{"input_tokens":3,"output_tokens":1}}}`, `{"type":"ping"}`,
				`{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`, `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"hi"}}`,
				`{"type":"content_block_stop","index":0}`, `{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":2}}`, `{"type":"message_stop"}`} {
				io.WriteString(w, "event: x\ndata: "+data+"\n\n")
			}
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, rateBy("output_tokens", 10, "1h"))
		for i, want := range []int{200, 200, 200, 200, 200, 429} {
			if a := send(t, g, "/v1/messages", `{"model":"sim-large","max_tokens":5,"stream":true,"messages":[{"role":"user","content":"x"}]}`); a.status != want {
				t.Errorf("call %d: %d, want %d: %s", i+1, a.status, want, a.body)
			}
		}
	})
}

// If the usage of a chat stream counts, the gateway asks the provider to report it, and the
// caller still gets only the events that it asked for. A provider that refuses this is not
// asked again.
func TestStreamsAreAskedWhatTheyUsed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const hi, used = `data: {"id":"c","model":"m","choices":[{"delta":{"content":"hi"}}]}`, `data: {"id":"c","model":"m","choices":[],"usage":{"prompt_tokens":400,"completion_tokens":2}}`
		for _, knows := range []bool{true, false} {
			var pr *provider
			pr = newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				_, body := pr.last()
				asked := strings.Contains(body, `"include_usage":true`)
				if asked && !knows {
					w.WriteHeader(400)
					io.WriteString(w, `{"error":{"message":"Unrecognized request argument supplied: stream_options"}}`)
					return
				}
				w.Header().Set("Content-Type", "text/event-stream")
				io.WriteString(w, hi+"\n\n")
				if asked {
					io.WriteString(w, used+"\n\n")
				}
				io.WriteString(w, "data: [DONE]\n\n")
			})
			p, s := newPlane(t), startSim(t)
			g := p.start(s, toProvider(pr, ""))
			body := chat("sim-large", "x", `,"stream":true`)
			send(t, g, "/v1/chat/completions", body)
			if _, got := pr.last(); got != body {
				t.Errorf("no limit, and it became %s", got)
			}
			p.apply(1, rateBy("input_tokens", 1000, "1h"))
			passed := 0
			for _, more := range []string{`,"stream":true`, `,"stream":true,"stream_options":{"include_obfuscation":false}`, `,"stream":true,"stream_options":{"include_usage":false}`, `,"stream":true,"stream_options":null`, `,"stream":true`} {
				a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", more))
				if a.status == 200 {
					passed++
				}
				if a.status == 200 && a.body != hi+"\n\ndata: [DONE]\n\n" {
					t.Errorf("the caller gets %q", a.body)
				}
			}
			if want := map[bool]int{true: 3, false: 5}[knows]; passed != want {
				t.Errorf("%d calls passed, want %d", passed, want)
			}
		}
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, hi+"\n\n"+used+"\n\n")
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, rateBy("input_tokens", 1000, "1h"))
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", `,"stream":true,"stream_options":{"include_usage":true}`)); !strings.Contains(a.body, used) {
			t.Errorf("who asked for it gets %q", a.body)
		}
	})
}

// An image does not count as text of its length if the provider reports no usage.
func TestAStreamWithoutUsageDoesNotLockAKeyOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, "data: {\"id\":\"c\",\"model\":\"m\",\"choices\":[{\"delta\":{\"content\":\"a cat\"}}]}\n\ndata: [DONE]\n\n")
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, rateBy("input_tokens", 100_000, "1h"))
		picture := base64.StdEncoding.EncodeToString(append([]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0dIHDR\x00\x00\x04\x00\x00\x00\x04\x00"), make([]byte, 1_500_000)...))
		body := `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":[{"type":"text","text":"what is it?"},{"type":"image_url","image_url":{"url":"data:image/png;base64,` + picture + `"}}]}]}`
		for i := range 4 {
			if a := send(t, g, "/v1/chat/completions", body); a.status != 200 {
				t.Errorf("call %d: %d %s", i+1, a.status, a.body)
			}
		}
		p.apply(1, `{"kind":"capability","params":{"clamp":{"context_tokens":10000}},"scope":{"all":true},"reason":"test"}`)
		if a := send(t, g, "/v1/chat/completions", body); a.status != 200 {
			t.Errorf("under a clamp of 10,000 tokens: %d %s", a.status, a.body)
		}
	})
}

// An answer that is too large for memory is counted by the usage at its end.
func TestLargeAnswersAreCountedByWhatTheySay(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for path, end := range map[string]string{
			"/v1/chat/completions":                     `"choices":[{"message":{"content":"%s"}}],"usage":{"prompt_tokens":5,"completion_tokens":70},"service_tier":null}`,
			"/v1/messages":                             `"content":[{"type":"text","text":"%s"}],"usage":{"input_tokens":5,"output_tokens":70}}`,
			"/v1beta/models/sim-large:generateContent": `"candidates":[{"content":{"parts":[{"text":"%s"}]}}], "usageMetadata": {"promptTokenCount":5,"candidatesTokenCount":70}}`,
		} {
			pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprintf(w, `{"id":"m",`+end, strings.Repeat(`word \"usage\":{} `, 60_000))
			})
			p, s := newPlane(t), startSim(t)
			g := p.start(s, toProvider(pr, ""))
			for range 4 {
				if a := send(t, g, path, `{"model":"sim-large","max_tokens":9000,"messages":[],"contents":[]}`); a.status != 200 || len(a.body) <= maxObserved {
					t.Fatal(path, a.status, len(a.body))
				}
			}
			if said, err := g.newPreviewer().Preview([]byte(rateBy("output_tokens", 200, "1h"))); err != nil || said.Limited != 1 {
				t.Errorf("%s: %d of 4 are limited, want 1 (%v)", path, said.Limited, err)
			}
		}
	})
}

// A preview of a limit on tokens counts what recorded answers have used, even if no limit was
// in force then, and not what would have been reserved.
func TestAPreviewOfTokensCountsWhatWasUsed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, metric := range []string{"output_tokens", "input_tokens", "uncached_input_tokens", "total_tokens", "tool_calls"} {
			p, s := newPlane(t), startSim(t)
			g := p.start(s, nil)
			limit := rateBy(metric, map[string]int{"output_tokens": 200, "total_tokens": 400, "tool_calls": 3}[metric]+100*strings.Count(metric, "input"), "1h")
			calls := func() (refused int64) {
				for i := range 12 {
					more := `,"max_tokens":4000`
					if i%2 == 1 {
						more += `,"stream":true,"stream_options":{"include_usage":true}`
					}
					text := strings.Repeat("and so on ", 10) + fmt.Sprintf("sim: tokens=%d", 20+i)
					if metric == "tool_calls" {
						more, text = more+`,"tools":[{"type":"function","function":{"name":"lookup"}}]`, "sim: tool=lookup"
					}
					if a := send(t, g, "/v1/chat/completions", chat("sim-large", text, more)); a.status == 429 {
						refused++
					} else if a.status != 200 {
						t.Fatal(a.status, a.body)
					}
					time.Sleep(2 * time.Millisecond)
				}
				return refused
			}
			calls()
			said, err := g.newPreviewer().Preview([]byte(limit))
			if err != nil {
				t.Fatal(err)
			}
			p.apply(1, limit)
			if refused := calls(); said.Limited != refused || refused == 0 || refused == 12 {
				t.Errorf("%s: the preview says %d are limited, and %d were", metric, said.Limited, refused)
			}
		}
	})
}

package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// silent configures a provider that sends only a head, or nothing, until the gateway gives up.
// Another upstream serves the fallback. The timeout is short and real, so tests that use this stay serial.
func silent(t *testing.T, head bool) func(*Config) {
	gaveUp := make(chan struct{}, 16)
	pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		if head {
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
		gaveUp <- struct{}{}
	})
	t.Cleanup(func() {
		select {
		case <-gaveUp:
		case <-time.After(generous):
			t.Error("the provider's side was not closed")
		}
	})
	return func(c *Config) {
		c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "silent", Wire: "all", BaseURL: pr.URL, AnswerWithin: 300 * time.Millisecond})
		c.Models[0].Upstream = "silent"
	}
}

// If a provider accepts the request and does not answer, the fallback serves the call, on each
// API, with and without streaming.
func TestAProviderThatNeverAnswers(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		for _, head := range []bool{false, true} {
			g := newPlane(t).start(startSim(t), silent(t, head))
			for _, w := range spoken {
				for _, stream := range []bool{false, true} {
					if head && !stream {
						continue
					}
					path, body := w.path, said(w.stream, "hello")
					if !stream {
						path, body = w.plainPath, said(w.plain, "hello")
					}
					a := send(t, g, path, body)
					if a.status != 200 || a.header.Get("Andon-Fallback-From") != "sim-large" {
						t.Errorf("head %v, stream %v: %s: %d %s", head, stream, path, a.status, a.body)
					}
				}
			}
		}
	})
}

func TestAProviderThatNeverAnswersWithoutFallback(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		change := silent(t, false)
		g := newPlane(t).start(startSim(t), func(c *Config) { change(c); c.Models[0].Fallback = "" })
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		if a.status != 504 || !strings.Contains(a.body, "did not respond in time") || a.header.Get("X-Should-Retry") != "true" {
			t.Errorf("%d %s", a.status, a.body)
		}
	})
}

// The limit only applies to the beginning of an answer: a stream may take longer.
func TestALongAnswerIsNotLate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), func(c *Config) { c.Upstreams[0].AnswerWithin = time.Second })
		st := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=30 interval=60ms", `,"stream":true`))
		if events := st.rest(t); st.err != nil || !strings.Contains(events[len(events)-1], "[DONE]") {
			t.Errorf("%v %s", st.err, events)
		}
	})
}

// An invalid answer with status 200 is the provider's error, not a correction's, with and
// without streaming. The client gets nothing of it.
func TestRubbishUnderAFilterIsTheProvidersFault(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, rubbish := range []string{"<html>busy</html>", `{"choices":[{"message":`, "\x00\x01", `[1,2`} {
			pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
				body := rubbish
				if r.Header.Get("X-Streamed") != "" {
					w.Header().Set("Content-Type", "text/event-stream")
					body = fmt.Sprintf("data: %s\n\n", rubbish)
				}
				io.WriteString(w, body)
			})
			p := newPlane(t)
			g := p.start(startSim(t), toProvider(pr, ""))
			p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["secret"],"action":"block"}},"scope":{"models":["sim-large"]},"reason":"t"}`)
			for _, w := range spoken {
				for _, stream := range []string{"", "yes"} {
					path, body := w.path, said(w.stream, "hello")
					if stream == "" {
						path, body = w.plainPath, said(w.plain, "hello")
					}
					a := send(t, g, path, body, "X-Streamed", stream)
					if a.status != 502 || strings.Contains(a.body, `"c-2"`) || strings.Contains(a.body, "busy") {
						t.Errorf("%q, streamed %q, %s: %d %s", rubbish, stream, path, a.status, a.body)
					}
				}
			}
		}
	})
}

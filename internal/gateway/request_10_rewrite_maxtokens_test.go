package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A clamp on output tokens works with providers that know only one of chat's two names for the
// bound, and with one that ignores both.
func TestAClampOnOutputTokensHoldsAtEveryProvider(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, c := range []struct {
			name          string
			knows, denies string // the member that it respects, and the one that it refuses
			more          string
			asked         int // number of requests to the provider for two calls
			status        int
		}{
			{"refuses the newer", "max_tokens", "max_completion_tokens", "", 2, 200},
			{"disregards the newer", "max_tokens", "", "", 2, 200},
			{"disregards the newer, which the caller gives", "max_tokens", "", `,"max_completion_tokens":5`, 2, 200},
			{"refuses the older", "max_completion_tokens", "max_tokens", "", 3, 200},
			{"keeps to none", "none", "", "", 2, 422},
		} {
			asked := 0
			var pr *provider
			pr = newProvider(t, func(w http.ResponseWriter, r *http.Request) {
				asked++
				_, body := pr.last()
				w.Header().Set("Content-Type", "application/json")
				if c.denies != "" && strings.Contains(body, `"`+c.denies+`":`) {
					w.WriteHeader(422)
					fmt.Fprintf(w, `{"error":{"message":"Unsupported parameter: '%s'. Use '%s' instead."}}`, c.denies, c.knows)
					return
				}
				n := 500
				if strings.Contains(body, `"`+c.knows+`":7`) {
					n = 7
				}
				fmt.Fprintf(w, `{"choices":[{"message":{"role":"assistant","content":"%s"}}],"usage":{"prompt_tokens":1,"completion_tokens":%d}}`, strings.Repeat("word ", n), n)
			})
			p, s := newPlane(t), startSim(t)
			g := p.start(s, toProvider(pr, ""))
			p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":7}},"scope":{"all":true},"reason":"test"}`)
			for range 2 {
				if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", c.more)); a.status != c.status || strings.Count(a.body, "word ") > 7 {
					t.Errorf("%s: %d, %d words: %.300s", c.name, a.status, strings.Count(a.body, "word "), a.body)
				}
			}
			if asked != c.asked {
				t.Errorf("%s: asked %d times, want %d", c.name, asked, c.asked)
			}
		}
		// A stream is ended when it exceeds the bound.
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for range 100 {
				io.WriteString(w, `data: {"choices":[{"index":0,"delta":{"content":"word "}}]}`+"\n\n")
				w.(http.Flusher).Flush()
			}
			io.WriteString(w, "data: [DONE]\n\n")
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		id := p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":7}},"scope":{"all":true},"reason":"test"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", `,"stream":true`)); strings.Count(a.body, "word ") > 7 || !strings.Contains(a.body, id) {
			t.Errorf("a stream: %d words: %.600s", strings.Count(a.body, "word "), a.body)
		}
	})
}

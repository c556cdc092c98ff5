package gateway

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Calls that a provider refuses before a model ran use no limit and no session; others do,
// whatever their status.
func TestWhatAProviderRefusesCostsNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const plain = `{"error":{"message":"no such model","code":"model_not_found"}}`
		var status atomic.Int32
		var body atomic.Value
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if status.Load() != 200 {
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(int(status.Load()))
				io.WriteString(w, body.Load().(string))
				return
			}
			io.WriteString(w, `{"id":"chatcmpl-1","choices":[{"message":{"role":"assistant","content":"hi"}}],"usage":{"prompt_tokens":30,"completion_tokens":30,"total_tokens":60}}`)
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		rate := func(metric, limit string) string {
			return `{"kind":"rate","params":{"metric":"` + metric + `","limit":` + limit + `,"window":"1h"},"scope":{"all":true},"reason":"test"}`
		}
		limits := []string{rate("requests", "2"), rate("input_tokens", "40"), rate("output_tokens", "40"), rate("total_tokens", "100"),
			`{"kind":"rate","params":{"metric":"concurrent","limit":1},"scope":{"all":true},"reason":"test"}`,
			`{"kind":"capability","params":{"clamp":{"session_steps":2}},"scope":{"all":true},"reason":"test"}`}
		for _, c := range []struct {
			status int
			body   string
			free   bool
		}{
			{404, plain, true}, {400, plain, true}, {429, plain, true}, {503, plain, true},
			{500, plain, false}, {408, plain, false},
			{400, `{"error":{"message":"Output blocked by content filtering policy"}}`, false},
			{400, `{"error":{"message":"not valid","code":"json_validate_failed","failed_generation":"{"}}`, false},
		} {
			of := limits
			if !c.free {
				of = limits[:2] // the number of output tokens is unknown
			}
			for i, text := range of {
				id := p.apply(1, text)
				p.settled()
				status.Store(int32(c.status))
				body.Store(c.body)
				stream := ""
				if i%2 == 1 {
					stream = `,"stream":true`
				}
				say := fmt.Sprintf("hello %d %d %d", c.status, i, len(c.body)) // begins a new session
				for range 4 {
					send(t, g, "/v1/chat/completions", chat("sim-large", say, stream))
				}
				status.Store(200)
				if a := send(t, g, "/v1/chat/completions", chat("sim-large", say)); (a.status == 200) != c.free {
					t.Errorf("after four times %d %s, under %s: %d", c.status, c.body, text, a.status)
				}
				p.lift(1, id)
			}
		}
	})
}

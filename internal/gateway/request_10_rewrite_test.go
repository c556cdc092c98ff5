package gateway

import (
	"fmt"
	"net/http"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const clampOf = `{"kind":"capability","params":{"clamp":{%s}},"scope":{"models":["sim-large"]},"reason":"test"}`

// An operator lifts the correction that an answer names, so it names no clamp that left the call alone.
func TestOnlyTheClampsThatActAreNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		var ids []string
		for _, clamp := range []string{`"choices":2`, `"output_tokens":500`, `"output_tokens":5`, `"temperature":0.2`} {
			ids = append(ids, p.apply(1, fmt.Sprintf(clampOf, clamp)))
		}
		choices, long, short, temperature := ids[0], ids[1], ids[2], ids[3]
		for _, c := range []struct {
			path, body string
			status     int
			named      string
		}{
			{"/v1/chat/completions", chat("sim-large", "x", `,"max_tokens":5,"temperature":0`), 200, ""},
			{"/v1/chat/completions", chat("sim-large", "x", `,"max_tokens":100,"temperature":0`), 200, short},
			{"/v1/chat/completions", chat("sim-large", "x", `,"temperature":0`), 200, long + ", " + short},
			{"/v1/chat/completions", chat("sim-large", "x", `,"max_tokens":5,"n":3`), 200, choices + ", " + temperature},
			{"/v1/responses/compact", `{"model":"sim-large","input":"x"}`, 422, long + ", " + short},
		} {
			if a := send(t, g, c.path, c.body); a.status != c.status || a.header.Get("Andon-Corrections") != c.named {
				t.Errorf("%s: %d because of %q, want %d because of %q", c.body, a.status, a.header.Get("Andon-Corrections"), c.status, c.named)
			}
		}
		p.lift(1, long)
		p.lift(1, short)
		if a := send(t, g, "/v1/responses/compact", `{"model":"sim-large","input":"x"}`); a.header.Get("Andon-Corrections") != "" {
			t.Errorf("a request that has no temperature is changed by %s", a.header.Get("Andon-Corrections"))
		}
	})
}

func TestADecisionHasTheStatusThatTheCallerGot(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, correction := range []string{
			fmt.Sprintf(clampOf, `"temperature":0.2`),
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test"}`,
			`{"kind":"stop","params":{"level":"L3"},"mode":"shadow","scope":{"models":["sim-large"]},"reason":"test"}`,
		} {
			p := newPlane(t)
			g := p.start(startSim(t), nil)
			p.apply(1, correction)
			for prompt, want := range map[string]int{"x": http.StatusOK, "sim: error=500": 500, "sim: error=404": 404} {
				for _, more := range []string{"", `,"stream":true`} {
					a := send(t, g, "/v1/chat/completions", chat("sim-large", prompt, more))
					if d := g.decisions.Find(a.header.Get("Andon-Request-Id")); a.status != want || d == nil || d.Status != want {
						t.Errorf("%s, %s%s: the caller got %d, the decision is %+v", correction, prompt, more, a.status, d)
					}
				}
			}
		}
	})
}

package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// derived configures a model with versions, a fallback, and a fine-tune with its own name.
func derived(c *Config) {
	c.Upstreams[0].Account = "pass"
	c.Models = []settings.Model{
		{Name: "big", Upstream: "sim", Version: "big-2", Aliases: []string{"best"}, Fallback: "mid", Versions: []settings.Version{{Version: "big-1"}}},
		{Name: "mid", Upstream: "sim"},
		{Name: "small", Upstream: "sim"},
		{Name: "big-med", Upstream: "sim", Base: "big", Version: "med-2", Aliases: []string{"medical"}},
	}
}

// A correction on a model applies to its derivatives, one on a derivative only to that, and an
// exception exempts what it names.
func TestACorrectionReachesTheDerivativesThatItNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, derived)
		const tuned, ofOne = "ft:big:acme::x", "ft:big-1:acme::x"
		called := []string{"big", "best", "big-1", "openai/big", "big-med", "medical", tuned, "openai/" + tuned, ofOne, "mid"}
		family := strings.Join(called[:9], " ")
		for _, c := range []struct{ scope, want string }{
			{`"scope":{"models":["big-med"]}`, "big-med medical"},
			{`"scope":{"models":["big"]}`, family},
			{`"scope":{"models":["` + tuned + `"]}`, tuned + " openai/" + tuned},
			{`"scope":{"models":["big"],"versions":["big-1"]}`, "big-1 " + ofOne},
			{`"scope":{"models":["big"],"versions":["med-2"]}`, "big-med medical"},
			{`"scope":{"models":["big"]},"except":{"models":["big-med"]}`, "big best big-1 openai/big " + tuned + " openai/" + tuned + " " + ofOne},
			{`"scope":{"all":true},"except":{"models":["big"]}`, "mid"},
			{`"scope":{"all":true},"except":{"models":["big-med","mid"]}`, "big best big-1 openai/big " + tuned + " openai/" + tuned + " " + ofOne},
			{`"scope":{"models":["big-med"]},"except":{"models":["big"]}`, "big-med medical"}, // the more specific name decides
			{`"scope":{"when":"derivative == 'big-med'"}`, "big-med medical"},
		} {
			for _, kind := range []string{
				`"kind":"stop","params":{"level":"L3"}`, `"kind":"access","params":{"mode":"block"}`, `"kind":"use","params":{"use_case":"legal"}`,
				`"kind":"capability","params":{"clamp":{"messages":1}}`, `"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["hello"],"action":"block"}}`,
				`"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"}`,
			} {
				text := `{` + kind + `,` + c.scope + `,"fallback":"none","reason":"test"}`
				id := p.apply(1, text)
				var refused []string
				for _, name := range called {
					two := `{"model":"` + name + `","messages":[{"role":"user","content":"hello"},{"role":"user","content":"hello"}],"max_tokens":9}`
					send(t, g, "/v1/chat/completions", two, "Andon-Use-Case", "legal") // the limit lets the first call pass
					if a := send(t, g, "/v1/chat/completions", two, "Andon-Use-Case", "legal"); a.status != 200 {
						refused = append(refused, name)
					}
				}
				if got := strings.Join(refused, " "); got != c.want {
					t.Errorf("%s\nrefuses %s\nwant    %s", text, got, c.want)
				}
				p.lift(1, id)
			}
		}
	})
}

// A stop of a derivative applies to every way to reach it, and ends its running calls.
func TestAStopOfADerivativeHoldsEverywhere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, derived)
		g.jobs.Pace = time.Millisecond
		post := func(path, body string) func() int {
			return func() int { return send(t, g, path, body).status }
		}
		file := idOf(t, upload(t, g, "batch", line("a", chat("big-med", "hello"))))
		stored := idOf(t, send(t, g, "/v1/responses", `{"model":"big-med","input":"hello"}`))
		ways := map[string]func() int{
			"chat":            post("/v1/chat/completions", chat("big-med", "hello")),
			"streamed":        post("/v1/chat/completions", chat("big-med", "hello", `,"stream":true`)),
			"responses":       post("/v1/responses", `{"model":"big-med","input":"hello"}`),
			"anthropic":       post("/v1/messages", `{"model":"big-med","max_tokens":9,"messages":[{"role":"user","content":"hello"}]}`),
			"gemini":          post("/v1beta/models/big-med:generateContent", `{"contents":[{"parts":[{"text":"hello"}]}]}`),
			"embeddings":      post("/v1/embeddings", `{"model":"big-med","input":"hello"}`),
			"a file's batch":  func() int { return newBatch(t, g, file).status },
			"a batch's lines": post("/v1/messages/batches", `{"requests":[{"custom_id":"a","params":{"model":"big-med","max_tokens":9,"messages":[{"role":"user","content":"hello"}]}}]}`),
			"a stored answer": func() int { return ask(t, g, "GET", "/v1/responses/"+stored, "", "").status },
			"realtime": func() int {
				conn, resp, err := dialRealtime(t, g, "?model=big-med", nil)
				if err == nil {
					conn.CloseNow()
				}
				return resp.StatusCode
			},
		}
		for name, way := range ways {
			if status := way(); status != 200 && status != 101 {
				t.Errorf("%s before the stop: %d", name, status)
			}
		}
		// The gateway notices the closed realtime connection a moment later. Until then, a preview counts it.
		p.await("an empty registry", func() bool { return g.live.len() == 0 })
		running := openStream(t, g, "/v1/chat/completions", chat("big-med", "sim: tokens=2000 interval=20ms", `,"stream":true`))
		running.next(t)
		base := openStream(t, g, "/v1/chat/completions", chat("big", "sim: tokens=2000 interval=20ms", `,"stream":true`))
		base.next(t)
		work := begun(t, g, "big-med")["/v1/batches/"]
		stop := `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big-med"]},"fallback":"none","reason":"test"}`
		said, err := g.newPreviewer().Preview([]byte(stop))
		if err != nil || said.Requests == 0 || said.LiveStreams != 1 {
			t.Errorf("the preview says %+v %v", said, err)
		}
		id := p.apply(1, stop)
		if all := strings.Join(running.rest(t), ""); !strings.Contains(all, id) {
			t.Errorf("a running stream goes on: %.200s", all)
		}
		base.next(t)
		base.resp.Body.Close()
		p.awaitWork(work, func(w *order.Work) bool { return w.State == order.WorkCancelled })
		for name, way := range ways {
			if status := way(); status != 503 {
				t.Errorf("%s under the stop: %d", name, status)
			}
		}
		p.lift(1, id)

		// It does not serve as a fallback either, and an emergency order stops it by its name.
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["mid"]},"fallback":"big-med","reason":"test"}`)
		if a := send(t, g, "/v1/chat/completions", chat("mid", "hello")); a.status != 200 || a.header.Get("Andon-Model") != "big-med" {
			t.Errorf("a derivative stands in: %d %v", a.status, a.header)
		}
		c := must(correction.Parse([]byte(stop)))
		c.Scope.Models = []string{"medical"}
		e := must(order.NewEmergency("on-call", time.Now(), time.Hour, c))
		if _, err := g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now()); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]int{"mid": 503, "big-med": 503, "big": 200} {
			if a := send(t, g, "/v1/chat/completions", chat(name, "hello")); a.status != want {
				t.Errorf("%s under the emergency order: %d, want %d", name, a.status, want)
			}
		}
		if said, err := g.newPreviewer().Preview(fmt.Appendf(nil, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big-med"]},"except":{"models":["big"]},"reason":"r"}`)); err != nil || said.Requests == 0 {
			t.Errorf("what stood in is in the preview: %+v %v", said, err)
		}
	})
}

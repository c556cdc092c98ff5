package gateway

import (
	"net/http"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestSessionCap_FollowsASessionToAnotherProvider(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := agentProvider(t, 0)
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "other", Wire: "all", BaseURL: pr.URL})
			c.Models = append(c.Models, settings.Model{Name: "elsewhere", Upstream: "other"})
		})
		id := p.apply(1, `{"kind":"capability","params":{"clamp":{"session_steps":2}},"scope":{"all":true},"reason":"t"}`)
		ask := func(model, session, text string) answer {
			return send(t, g, "/v1/chat/completions", chat(model, text), "Andon-Session", session)
		}
		for _, model := range []string{"sim-large", "elsewhere"} {
			if a := ask(model, "run-1", "a step on "+model); a.status != http.StatusOK {
				t.Fatalf("%s: %d %s", model, a.status, a.body)
			}
		}
		wantBound(t, "a third step", ask("elsewhere", "run-1", "one more"), id, "2 steps per session")
		if a := ask("elsewhere", "run-2", "another task"); a.status != http.StatusOK {
			t.Errorf("another session: %d %s", a.status, a.body)
		}
	})
}

package gateway

import (
	"fmt"
	"net/http"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestSessionAgents_CapsEachSessionOnAllGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		arrived, release := make(chan struct{}), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("stall") {
				arrived <- struct{}{}
				<-release
			}
			fmt.Fprint(w, `{"id":"c","object":"chat.completion","choices":[],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
		})
		defer close(release)
		p, s := newPlane(t), startSim(t)
		var gs []*Gateway
		for i := range 2 {
			gs = append(gs, p.start(s, func(c *Config) {
				toProvider(pr, "")(c)
				c.Name = fmt.Sprint("gw-", i)
				c.SharedSecret = "the secret of all gateways"
			}))
		}
		p.await("the gateways to hear each other", func() bool { return gs[0].counters.Peers()+gs[1].counters.Peers() == 2 })
		id := p.apply(2, clampAll(`"session_agents":1`))
		const path = "/v1/chat/completions"
		body := turn("the same first message", 2)

		sessions := []string{"a", "b", "c", "d"}
		ended := make(chan answer, len(sessions))
		for _, session := range sessions { // They all run at once, with one API key.
			go func() { ended <- send(t, gs[0], path+"?stall", body, "Andon-Session", session) }()
			select {
			case <-arrived:
			case refused := <-ended:
				t.Fatalf("the only agent of session %s got %d %s", session, refused.status, refused.body)
			}
		}
		for i, g := range gs {
			second := send(t, g, path, chat("sim-large", "a subagent"), "Andon-Session", "a")
			wantBound(t, fmt.Sprint("a second agent on gateway ", i), second, id, "1 parallel agent per session")
		}
		for range sessions {
			release <- struct{}{}
			<-ended
		}
		p.await("the session's place to come free", func() bool {
			return send(t, gs[1], path, body, "Andon-Session", "a").status == http.StatusOK
		})
	})
}

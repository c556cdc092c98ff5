package gateway

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/autonomy"
	"andon/internal/lib/testx/bubble"
)

func TestSessionParallel_CountsAcrossGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var responses atomic.Int64
		arrived, release := make(chan struct{}), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("stall") {
				arrived <- struct{}{}
				<-release
			}
			fmt.Fprintf(w, `{"id":"resp_%d","object":"response","status":"completed","output":[],"usage":{"input_tokens":1,"output_tokens":1}}`, responses.Add(1))
		})
		defer close(release)
		p, s := newPlane(t), startSim(t)
		var gs []*Gateway
		for i := range 2 {
			gs = append(gs, p.start(s, func(c *Config) {
				toProvider(pr, "")(c)
				c.Name, c.SharedSecret = fmt.Sprint("gw-", i), "the secret of all gateways"
			}))
		}
		p.await("the gateways to hear each other", func() bool { return gs[0].counters.Peers()+gs[1].counters.Peers() == 2 })
		p.apply(2, clampAll(`"session_parallel":1`))
		// awaitServed repeats a request, because a busy machine can delay the gateways' messages.
		awaitServed := func(g *Gateway, path, body string) {
			p.await("the request to be served", func() bool { return send(t, g, path, body).status == http.StatusOK })
		}
		continues := func(response int) string {
			return fmt.Sprintf(`{"model":"sim-large","input":"x","previous_response_id":"resp_%d"}`, response)
		}
		const begins = `{"model":"sim-large","input":"x"}`
		awaitServed(gs[0], "/v1/responses", begins)
		awaitServed(gs[1], "/v1/responses", continues(1))
		(&sessionStage{x: &exchange{g: gs[1]}}).share(work{of: autonomy.Begin(0)}, autonomy.Use{}, 1) // Updates arrive in order.
		p.await("the session's update", func() bool { return gs[0].autonomy.Get(1) != nil })

		for name, bodies := range map[string][2]string{"one caller": {begins, begins}, "two branches of a session": {continues(1), continues(2)}} {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				awaitServed(gs[0], "/v1/responses?stall", bodies[0])
			}()
			<-arrived
			if a := send(t, gs[1], "/v1/responses", bodies[1]); a.status == http.StatusOK {
				t.Errorf("%s: a second request ran in parallel on the other gateway", name)
			}
			release <- struct{}{}
			<-ended
			awaitServed(gs[1], "/v1/responses", bodies[1])
		}
	})
}

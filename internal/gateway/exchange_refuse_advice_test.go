package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestUnreachableProvider_IsReportedUntilItResponds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "down", Wire: "all", BaseURL: "https://" + pr.Listener.Addr().String()}) // The handshake fails.
			c.Models = append(c.Models, settings.Model{Name: "m-down", Upstream: "down"})
		})
		const want = "could not reach upstream down ("
		a := send(t, g, "/v1/chat/completions", chat("m-down", "x"))
		send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		if notice := g.notice(); a.status != 502 || !strings.Contains(notice, want) {
			t.Errorf("after status %d and a response from another upstream, the gateway reports %q", a.status, notice)
		}
		k := g.catalog()
		if notice := k.DescribeUnreachable(time.Now().Add(time.Hour)); notice != "" {
			t.Errorf("much later, the gateway still reports %q", notice)
		}
		working := k.Resolve("sim-large").Endpoint
		k.Resolve("m-down").Endpoint.Unreachable.Clear()
		working.Unreachable.Renew(time.Now(), func() string { return "connection refused" })
		if send(t, g, "/v1/chat/completions", chat("sim-large", "x")); k.DescribeUnreachable(time.Now()) != "" {
			t.Errorf("after a response, the gateway reports %q", g.notice())
		}
		if cause := explain.DescribeCode("upstream_unreachable"); !strings.Contains(cause, "gateway's log") {
			t.Errorf("the explanation is %q", cause)
		}
	})
}

func TestUnknownModel_AdviceFitsTheAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), func(c *Config) { c.Upstreams[0].Wire = "openai" })
		for _, c := range []struct{ path, body, want string }{
			{"/v1/chat/completions", chat("sim-huge", "x"), "GET /v1/models"},
			{"/v1/messages", chat("sim-large", "x", `,"max_tokens":9`), "wire: openai"},
			{"/model/sim-huge/converse", converseHello, "ask the gateway's operator"},
		} {
			if a := send(t, g, c.path, c.body); a.status != 404 || !strings.Contains(a.body, c.want) {
				t.Errorf("%s: got %d %s, want %q", c.path, a.status, a.body, c.want)
			}
		}
	})
}

func TestFilterRefusal_SaysWhereTheMatchIs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const tool = `,"tools":[{"type":"function","function":{"name":"draw","description":"Draws a purple elephant."}}]`
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"choices":[{"index":0,"message":{"role":"assistant","content":"a purple elephant"}}]}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		for _, c := range []struct{ action, body, want string }{
			{"redact", chat("sim-large", "a purple elephant", tool), "a tool's description"},
			{"block", chat("sim-large", "hello", tool), "a tool's description"},
			{"block", chat("sim-large", "a purple elephant", tool), "may be in an earlier message"},
			{"block", chat("sim-large", "hello"), "blocked the model's response"},
		} {
			id := p.apply(1, filterAll("both", c.action))
			if a := send(t, g, "/v1/chat/completions", c.body); a.status != 403 || !strings.Contains(a.body, c.want) {
				t.Errorf("%s, %s: got %d %s, want %q", c.action, c.body, a.status, a.body, c.want)
			}
			p.lift(1, id)
		}
	})
}

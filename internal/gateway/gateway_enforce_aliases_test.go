package gateway

import (
	"io"
	"net/http"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// The control plane of this test does not widen stops, like one that has not heard of the second name yet.
func TestStop_CoversANameThatTheOrderLacks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Models = append(c.Models, settings.Model{Name: "helpdesk", Upstream: "sim", UpstreamModel: "sim-large"})
		})
		p.apply(1, stopLarge)
		if a := send(t, g, "/v1/chat/completions", chat("helpdesk", "x")); a.status != http.StatusServiceUnavailable {
			t.Errorf("the second name gets status %d: %s", a.status, a.body)
		}
	})
}

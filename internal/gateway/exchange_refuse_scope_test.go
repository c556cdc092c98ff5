package gateway

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestRefusal_NamesOnlyTheRequestedModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		running := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=100000 interval=10ms", `,"stream":true`))
		running.next(t)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large","unreleased"]},"fallback":"none","reason":"t"}`)
		events := running.rest(t)
		refused := send(t, g, "/v1/chat/completions", chat("sim-large", "hello"))
		if refused.status != http.StatusServiceUnavailable {
			t.Fatalf("the stop did not refuse the request: %d %s", refused.status, refused.body)
		}
		for what, text := range map[string]string{"refusal": refused.body, "end of the stream": events[len(events)-1]} {
			if strings.Contains(text, "unreleased") || !strings.Contains(text, "model sim-large") {
				t.Errorf("the %s must name only sim-large: %s", what, text)
			}
		}
	})
}

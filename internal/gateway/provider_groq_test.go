package gateway

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Groq and Bedrock have the path /openai/v1 like Azure, and Groq's SDK always calls it.
func TestOpenAIPath_GetsABearerToken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path = "/openai/v1/chat/completions"
		pr := newProvider(t, fine)
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(pr, "theirs")(c)
			c.Upstreams[0].BaseURL += "/openai/v1"
		})
		a := send(t, g, path, chat("sim-large", "hello"))
		r, _ := pr.last()
		if a.status != 200 || r == nil || r.URL.Path != path || r.Header.Get("Authorization") != "Bearer theirs" || r.Header["Api-Key"] != nil {
			t.Errorf("got %d %s, and the provider got %v", a.status, a.body, r)
		}
	})
}

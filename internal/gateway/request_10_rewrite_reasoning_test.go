package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A clamp on reasoning also applies to calls that do not mention reasoning, if the model
// reasons by default.
func TestAClampOnReasoningReachesModelsThatThinkByDefault(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"candidates":[]}`) })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Models[0].UpstreamModel = "gemini-2.5-flash"
		})
		p.apply(1, `{"kind":"capability","params":{"clamp":{"reasoning_tokens":300}},"scope":{"all":true},"reason":"test"}`)
		path := "/v1beta/models/" + g.cfg.Models[0].Name + ":generateContent"
		for _, more := range []string{``, `,"generationConfig":{"thinkingConfig":{"includeThoughts":true}}`} {
			a := send(t, g, path, `{"contents":[{"parts":[{"text":"x"}]}]`+more+`}`)
			if _, got := pr.last(); a.status != 200 || !strings.Contains(got, `"thinkingBudget":300`) {
				t.Errorf("%s: %d, sent %s", more, a.status, got)
			}
		}
		a := send(t, g, "/v1beta/openai/chat/completions", chat("sim-large", "x"))
		if _, got := pr.last(); a.status != 200 || !strings.Contains(got, `"thinking_budget":300`) {
			t.Errorf("the compatible route: %d, sent %s", a.status, got)
		}
		if a := send(t, g, "/v1beta/interactions", `{"model":"sim-large","input":"x"}`); a.status != 422 {
			t.Errorf("an interaction, which has no budget: %d %s", a.status, a.body)
		}
		for more, want := range map[string]int{``: 422, `,"generationConfig":{"thinkingConfig":{"thinkingBudget":200}}`: 200} { // a batch cannot be changed
			a := send(t, g, strings.Replace(path, ":g", ":batchG", 1), `{"batch":{"inputConfig":{"requests":{"requests":[{"request":{"contents":[{"parts":[{"text":"x"}]}]`+more+`}}]}}}}`)
			if a.status != want {
				t.Errorf("a batch with %q: %d %s", more, a.status, a.body)
			}
		}
	})
}

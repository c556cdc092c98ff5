package gateway

import (
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// If another model answers, the filters on the original model still apply.
func TestFiltersHoldForWhoAnswersInstead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-0", UpstreamModel: "sim-large-0-weights"}}
		})
		const phrase = `sim: text="it says a forbidden phrase now"`
		filter := func(direction, phrase, action, scope string) string {
			return `{"kind":"capability","params":{"filter":{"direction":"` + direction + `","detector":"patterns","patterns":["` + phrase + `"],"action":"` + action + `"}},"scope":{` + scope + `},"reason":"test"}`
		}
		const large = `"models":["sim-large"]`
		for _, way := range []struct {
			name string
			all  []string
		}{
			{"rerouted", []string{filter("output", "forbidden phrase", "reroute", large)}},
			{"rerouted by another filter", []string{filter("output", "it says", "reroute", large), filter("output", "forbidden phrase", "block", large)}},
			{"rerouted by the prompt", []string{filter("input", "sim:", "reroute", large), filter("output", "forbidden phrase", "cut", large)}},
			{"stopped", []string{`{"kind":"stop","params":{"level":"L3"},"scope":{` + large + `},"reason":"test"}`, filter("both", "forbidden phrase", "block", large)}},
			{"blocked, with a fallback", []string{`{"kind":"access","params":{"mode":"block"},"scope":{` + large + `,"orgs":["acme"]},"fallback":"sim-small","reason":"test"}`, filter("output", "forbidden phrase", "block", large)}},
			{"pinned", []string{`{"kind":"capability","params":{"pin":"sim-large-0"},"scope":{` + large + `},"reason":"test"}`, filter("output", "forbidden phrase", "block", large+`,"versions":["sim-large-1"]`)}},
		} {
			var ids []string
			for _, c := range way.all {
				ids = append(ids, p.apply(1, c))
			}
			for _, w := range spoken {
				a := send(t, g, w.plainPath, said(w.plain, phrase))
				if a.status < 400 || strings.Contains(a.body, "forbidden phrase") || !strings.Contains(a.body, "andon_correction") {
					t.Errorf("%s: %s: %d %s", way.name, w.name, a.status, a.body)
				}
				all := strings.Join(openStream(t, g, w.path, said(w.stream, phrase)).rest(t), "")
				if strings.Contains(joined(all), "forbidden phrase") || !strings.Contains(all, "andon_correction") {
					t.Errorf("%s: %s, streamed: %s", way.name, w.name, all)
				}
				if a := send(t, g, w.plainPath, said(w.plain, `sim: text="nothing of that kind"`)); a.status != 200 || !strings.Contains(a.body, "nothing of that kind") {
					t.Errorf("%s: %s: what is allowed: %d %s", way.name, w.name, a.status, a.body)
				}
			}
			p.issue(order.Order{Drop: ids})
			p.enforced(1)
		}
		// A word that reroutes the prompt does not help it past a filter that refuses it.
		p.apply(1, filter("input", "first word", "reroute", large))
		id := p.apply(1, filter("input", "second word", "block", large))
		before := len(received(t, s))
		for _, text := range []string{"first word, then second word", "second word, then first word"} {
			if a := send(t, g, "/v1/chat/completions", chat("sim-large", text)); a.status < 400 || !strings.Contains(a.body, id) {
				t.Errorf("%s: %d %s", text, a.status, a.body)
			}
		}
		if got := received(t, s)[before:]; len(got) > 0 {
			t.Errorf("a provider got %v", got)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "the first word alone")); a.status != 200 || a.header.Get("Andon-Model") != "sim-small" {
			t.Errorf("rerouted: %d %v", a.status, a.header)
		}
	})
}

package gateway

import (
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// A caller whose answer is ended is told whether the same call would be served now, and it is.
func TestACutSaysWhetherTheSameCallIsServed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-0", UpstreamModel: "sim-large-1"}}
		})
		const tools = `,"tools":[{"type":"function","function":{"name":"mail"}},{"type":"function","function":{"name":"calc"}}]`
		for _, c := range []struct {
			correction string
			served     bool
		}{
			{`"kind":"capability","params":{"pin":"sim-large-0"}`, true},
			{`"kind":"capability","params":{"pin":"sim-large-9"}`, false},
			{`"kind":"capability","params":{"disable":["parallel_tool_calls"]}`, true},
			{`"kind":"capability","params":{"disable":["streaming"]}`, false},
			{`"kind":"stop","params":{"level":"L3"}`, true},
			{`"kind":"stop","params":{"level":"L3"},"fallback":"none"`, false},
			{`"kind":"access","params":{"mode":"block"}`, false},
			{`"kind":"access","params":{"mode":"block"},"fallback":"sim-small"`, true},
		} {
			call := func(of int) string {
				return strings.TrimSuffix(streamed[of].body, "}") + map[int]string{0: tools}[of] + "}"
			}
			var all []*stream
			for i := range streamed {
				if i > 0 && strings.Contains(c.correction, "tool_calls") {
					break // here only chat offers tools
				}
				all = append(all, openStream(t, g, streamed[i].path, call(i)))
				all[i].next(t)
			}
			id := p.apply(1, `{`+c.correction+`,"scope":{"models":["sim-large"]},"reason":"test"}`)
			for i, st := range all {
				events := st.rest(t)
				last := strings.Join(events[max(0, len(events)-2):], "")
				if !strings.Contains(last, id) || strings.Contains(last, `"retry":true`) != c.served || strings.Contains(last, "You can send the same request again now.") != c.served ||
					c.served && (strings.Contains(last, "will not help") || strings.Contains(last, "retry_after")) {
					t.Errorf("%s, %s: %s", streamed[i].wire, c.correction, last)
				}
				if strings.Contains(c.correction, `"pin"`) && c.served && (!strings.Contains(last, "interrupted, because the model has been temporarily switched to version") || strings.Contains(last, "cannot serve")) {
					t.Errorf("%s: a pin says %s", streamed[i].wire, last)
				}
				again := openStream(t, g, streamed[i].path, call(i))
				if (again.resp.StatusCode == 200) != c.served {
					t.Errorf("%s, %s: the same call: %d", streamed[i].wire, c.correction, again.resp.StatusCode)
				}
				again.resp.Body.Close()
			}
			p.lift(1, id)
		}
	})
}

// The streams of one sweep share their text, but each is offered only a model that would serve its caller.
func TestACutOffersNoFallbackThatIsRefusedToo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const stop = `{"kind":"stop","params":{"level":"L3"},"reason":"test","scope":`
		for _, c := range []struct {
			before, cut string
			offered     [2]bool // to the users u-1 and u-2
		}{
			{"", `{"models":["sim-large"]}`, [2]bool{true, true}},
			{"", `{"all":true}`, [2]bool{}},
			{"", `{"orgs":["acme"]}`, [2]bool{}},
			{`{"models":["sim-small"]}`, `{"models":["sim-large"]}`, [2]bool{}},
			{`{"models":["sim-small"],"users":["u-1"]}`, `{"models":["sim-large"]}`, [2]bool{false, true}},
		} {
			p := newPlane(t)
			g := p.start(startSim(t), nil)
			if c.before != "" {
				p.apply(1, stop+c.before+"}")
			}
			var all []*stream
			for _, user := range []string{"u-1", "u-2"} {
				st := openStream(t, g, streamed[0].path, strings.TrimSuffix(streamed[0].body, "}")+`,"user":"`+user+`"}`)
				st.next(t)
				all = append(all, st)
			}
			p.apply(1, stop+c.cut+"}")
			for i, st := range all {
				if end := strings.Join(st.rest(t), ""); strings.Contains(end, `"fallback":"sim-small"`) != c.offered[i] || strings.Contains(end, "You can try the model") != c.offered[i] {
					t.Errorf("%s, then %s, stream %d: %s", c.before, c.cut, i, end[max(0, len(end)-900):])
				}
			}
		}
	})
}

// A fallback with another API cannot answer the caller, and is not offered.
func TestAFallbackOnAnotherAPIIsNotOffered(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			other := c.Upstreams[0]
			other.Name, other.Wire = "claude", "anthropic"
			c.Upstreams = append(c.Upstreams, other)
			c.Models[1].Upstream = "claude"
		})
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test"}`)
		for _, w := range spoken {
			a := send(t, g, w.plainPath, said(w.plain, "x"))
			if w.plainPath == "/v1/messages" || w.plainPath == "/v1/complete" {
				if a.status != 200 || a.header.Get("Andon-Model") != "sim-small" {
					t.Errorf("%s: %d %s", w.name, a.status, a.body)
				}
			} else if a.status != 503 || strings.Contains(a.body, "You can try the model") || strings.Contains(a.body, "sim-small") {
				t.Errorf("%s: %d %s", w.name, a.status, a.body)
			}
		}
	})
}

package gateway

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

const stopWithFallback = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test"}`

// An operator who reads that a fallback answers repeats the stop with --fallback none.
func TestAStreamOfAFallbackEndsIfItsModelGetsNone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for second, ends := range map[string]bool{
			`"kind":"stop","params":{"level":"L3"},"fallback":"none"`:          true,
			`"kind":"access","params":{"mode":"block"}`:                        true,
			`"kind":"access","params":{"mode":"block"},"fallback":"sim-small"`: false,
			`"kind":"stop","params":{"level":"L4"}`:                            false,
			`"kind":"stop","params":{"level":"L1"},"fallback":"none"`:          false,
		} {
			p := newPlane(t)
			g := p.start(startSim(t), nil)
			p.apply(1, stopWithFallback)
			st := openStream(t, g, streamed[0].path, streamed[0].body)
			st.next(t)
			second = `{` + second + `,"scope":{"models":["sim-large"]},"reason":"test"}`
			if n := must(g.newPreviewer().Preview([]byte(second))).LiveStreams; (n == 1) != ends {
				t.Errorf("%s: the preview would cut %d", second, n)
			}
			id := p.apply(1, second)
			if !ends {
				g.live.all(func(c *call) { ends = c.state.Load() != running })
				if ends || !strings.Contains(st.next(t), "sim-small") {
					t.Errorf("%s has ended the stream", second)
				}
			} else if all := strings.Join(st.rest(t), ""); !strings.Contains(all, id) || strings.Contains(all, `"retry":true`) {
				t.Errorf("%s: the stream ends with %s", second, all[max(0, len(all)-600):])
			}
		}
	})
}

func TestACallThatWaitsAtAFallbackIsRefusedIfItsModelGetsNone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, stopWithFallback)
		p.apply(1, `{"kind":"rate","params":{"metric":"concurrent","limit":1,"on_exceed":"queue"},"scope":{"models":["sim-small"]},"reason":"test"}`)
		openStream(t, g, streamed[0].path, strings.Replace(streamed[0].body, "sim-large", "sim-small", 1)).next(t)
		done := make(chan answer)
		go func() { done <- send(t, g, "/v1/chat/completions", chat("sim-large", "x")) }()
		p.await("the call waits", func() (waits bool) {
			g.live.all(func(c *call) { waits = waits || c.model != c.asked })
			return waits
		})
		id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"reason":"test"}`)
		if a := <-done; a.status == 200 || a.status == 429 || !strings.Contains(a.header.Get("Andon-Corrections"), id) {
			t.Errorf("%d %s", a.status, a.body)
		}
	})
}

func TestTheCorrectionThatARefusalNamesIsRecordedFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		first, second := p.apply(1, stopWithFallback), p.apply(1, stopOfLarge)
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		if d := g.decisions.Find(a.header.Get("Andon-Request-Id")); !strings.Contains(a.body, `"correction_id":"`+second) || !slices.Equal(d.Corrections, []string{second, first}) {
			t.Errorf("recorded %v for %s", d.Corrections, a.body)
		}
	})
}

func TestAStopDoesNotHideABlock(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, stopOfLarge)
		for _, want := range []bool{false, true} {
			if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x")); strings.Contains(a.body, "Another restriction") != want {
				t.Errorf("%d %s", a.status, a.body)
			}
			p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"test"}`)
		}
	})
}

// Between two rounds a call is in no sweep.
func TestAnOrderBetweenAModelAndItsFallbackIsNotMissed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		p.apply(1, stopWithFallback)
		models := g.catalog().ByName
		c := &call{asked: models["sim-large"], model: models["sim-small"], wire: wires.ByName("openai"),
			route: wire.Route{Op: wire.OpGenerate}, can: upstream.HTTP{}.Capabilities()}
		r := rounds{x: &exchange{g: g}, c: c, from: "sim-large", under: g.current.Load()}
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"test"}`)
		if r.overtaken(g.current.Load()) != nil {
			t.Error("another org's block refuses the call")
		}
		p.apply(1, stopOfLarge)
		if r.overtaken(g.current.Load()) == nil {
			t.Error("the fallback answers after a stop that permits none")
		}
	})
}

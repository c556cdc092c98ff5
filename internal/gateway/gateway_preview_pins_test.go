package gateway

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A pin and a stop of the pinned version together refuse every call of the model, in either
// order. The preview of the second one counts what is refused then.
func TestPreviewOfAPinAndAStopOfItsVersion(t *testing.T) {
	t.Parallel()
	const (
		pin  = `{"kind":"capability","params":{"pin":"big-2"},"scope":{"models":["big"]},"reason":"r"}`
		acme = `{"kind":"capability","params":{"pin":"big-1"},"scope":{"models":["big"],"orgs":["acme"]},"reason":"r"}`
		user = `{"kind":"capability","params":{"pin":"big-1"},"scope":{"models":["big"],"users":["u-1"]},"reason":"r"}`
		stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"versions":["big-2"]},"fallback":"none","reason":"r"}`
		mid  = `{"kind":"stop","params":{"level":"L3"},"scope":{"versions":["big-2"]},"reason":"r"}`
	)
	for name, tc := range map[string]struct {
		first, second    string
		refused, changed int64
	}{
		"the stop second":               {pin, stop, 4, 0},
		"the pin second":                {stop, pin, 3, 0}, // big-2 itself was refused already
		"the pin second, to a fallback": {mid, pin, 0, 3},
		"a pin beside another":          {pin, acme, 0, 1},
		"a pin that refuses with it":    {pin, user, 4, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				s, p := startSim(t), newPlane(t)
				g := p.start(s, families)
				calls := func() (refused int64) {
					for _, model := range []string{"big", "best", "big-1", "big-2", "mid"} {
						if send(t, g, "/v1/chat/completions", chat(model, "hi", `,"user":"u-1"`), "Andon-Org", "acme").status != 200 {
							refused++
						}
					}
					return refused
				}
				calls()
				p.apply(1, tc.first)
				said, err := g.newPreviewer().Preview([]byte(tc.second))
				if err != nil || said.Recorded != 5 || said.Refused != tc.refused || said.Changed != tc.changed {
					t.Errorf("the preview says %d refused and %d changed of %d, want %d and %d (%v)", said.Refused, said.Changed, said.Recorded, tc.refused, tc.changed, err)
				}
				was := calls()
				p.apply(1, tc.second)
				if got := calls() - was; got != tc.refused {
					t.Errorf("%d more are refused, want %d", got, tc.refused)
				}
			})
		})
	}
}

// A pin ends the running calls of other versions, and its preview says how many.
func TestPreviewCountsStreamsThatAPinCuts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, families)
		var cut *stream
		for _, model := range []string{"big-2", "mid", "big", "best"} {
			cut = openStream(t, g, "/v1/chat/completions", chat(model, "sim: tokens=2000 interval=20ms", `,"stream":true`))
			cut.next(t)
		}
		const pin = `{"kind":"capability","params":{"pin":"big-2"},"scope":{"models":["big"]},"reason":"r"}`
		said, err := g.newPreviewer().Preview([]byte(pin))
		if err != nil || said.LiveStreams != 2 {
			t.Errorf("%d of the two streams of big-1 would be cut: %v", said.LiveStreams, err)
		}
		p.apply(1, pin)
		cut.rest(t)
	})
}

package gateway

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// What a caller only claims about itself never gives it access or an exemption, but blocks
// still apply to it.
func TestAClaimOpensNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, asProxy)
		claims := []struct{ path, body string }{
			{"/v1/chat/completions", chat("sim-small", "hello", `,"user":"vip"`)},
			{"/v1/chat/completions", chat("sim-small", "hello", `,"safety_identifier":"vip"`)},
			{"/v1/responses", `{"model":"sim-small","input":"hello","user":"vip"}`},
			{"/v1/messages", `{"model":"sim-small","max_tokens":9,"messages":[{"role":"user","content":"hello"}],"metadata":{"user_id":"vip"}}`},
		}
		tools := `,"tools":[{"type":"function","function":{"name":"calc"}}]`
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"test","fallback":"none",`
		for _, c := range []struct {
			text string
			open []string // headers of an allowed caller, as a trusted proxy sends them
		}{
			{`{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["vip"]},"reason":"test"}`, []string{"Andon-User", "vip"}},
			{stop + `"except":{"users":["vip"]}}`, []string{"Andon-User", "vip"}},
			{stop + `"except":{"when":"user == 'vip'"}}`, []string{"Andon-User", "vip"}},
			{stop + `"except":{"use_cases":["triage"]}}`, nil},
			{stop + `"except":{"tools":["calc","function"]}}`, nil},
		} {
			id := p.apply(1, c.text)
			for _, claim := range claims {
				if a := send(t, g, claim.path, claim.body, "Andon-Use-Case", "triage"); a.status == 200 {
					t.Errorf("%s: a claim opens %s", c.text, claim.path)
				}
			}
			if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello", tools), "Andon-Use-Case", "triage"); a.status == 200 {
				t.Errorf("%s: a tool opens", c.text)
			}
			if c.open != nil {
				for _, body := range []string{chat("sim-small", "hello"), claims[0].body} {
					if a := send(t, g, "/v1/chat/completions", body, c.open...); a.status != 200 {
						t.Errorf("%s: who it is for is refused: %d %s", c.text, a.status, a.body)
					}
				}
			}
			p.lift(1, id)
		}
		id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"users":["vip"]},"reason":"test"}`)
		for _, claim := range claims {
			if a := send(t, g, claim.path, claim.body); a.status != 403 || !strings.Contains(a.body, id) {
				t.Errorf("a claim of who is blocked passes on %s: %d", claim.path, a.status)
			}
		}
		p.lift(1, id)
		p.apply(1, stop+`"except":{"when":"!('vip' in users)"}}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello")); a.status != 200 {
			t.Errorf("who claims nothing is not spared: %d", a.status)
		}
		if a := send(t, g, claims[0].path, claims[0].body); a.status != 503 {
			t.Errorf("who claims what is not spared passes: %d", a.status)
		}
	})
}

// Only the attributes that a correction lists are compared.
func TestOtherAttributesDoNotMatter(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, asProxy)
		for _, text := range []string{
			`{"kind":"access","params":{"mode":"allow_only"},"scope":{"attributes":["region=eu","region=uk"]},"reason":"test"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"attributes":["region=eu","region=uk"]},"reason":"test"}`,
		} {
			id := p.apply(1, text)
			for has, want := range map[string]int{"region=eu": 200, "region=eu, device=d1": 200, "device=d1, region=uk, region=eu": 200,
				"region=eu, region=us": 403, "region=us": 403, "device=d1": 403, "": 403, "region=eu2": 403} {
				if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello"), "Andon-Attributes", has); a.status != want {
					t.Errorf("%s\n%q: %d, want %d", text, has, a.status, want)
				}
			}
			if said, err := g.newPreviewer().Preview([]byte(text)); err != nil || fmt.Sprint(said.Requests) != "5" && said.Recorded == 8 {
				t.Errorf("the preview says %+v %v", said, err)
			}
			p.lift(1, id)
		}
	})
}

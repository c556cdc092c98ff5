package gateway

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Use cases are compared without case, and a caller that declares an unknown one is told so.
func TestDeclaredUsesInAnyCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"reason":"test"}`)
		p.apply(1, `{"kind":"use","params":{"use_case":"Medical/Diagnosis"},"scope":{"all":true},"reason":"test"}`)
		for _, c := range []struct {
			declared, unknown string
			status            int
		}{
			{"Legal/Advice", "", 403},
			{"coding, LEGAL", "coding", 403},
			{"medical/diagnosis", "", 403},
			{"Medical/Mental_Health", "", 200},
			{"legally, legal/advice/tenancy", "legally", 403},
			{"", "", 200},
		} {
			a := send(t, g, "/v1/chat/completions", asLarge, "Andon-Use-Case", c.declared)
			if a.status != c.status || a.header.Get("Andon-Unknown-Use-Case") != c.unknown {
				t.Errorf("%q: %d, unknown %q: %s", c.declared, a.status, a.header.Get("Andon-Unknown-Use-Case"), a.body)
			}
		}
	})
}

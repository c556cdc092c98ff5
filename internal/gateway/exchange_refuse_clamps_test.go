package gateway

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A refusal lists the clamps that the request exceeds, and no others.
func TestARefusalListsWhatWasExceeded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"capability","params":{"clamp":{"context_tokens":60,"messages":1,"temperature":0.2,"session_steps":1}},"scope":{"all":true},"reason":"t"}`)
		long := strings.Repeat("many words ", 80)
		const turns = `{"role":"user","content":"a"},{"role":"assistant","content":"b"},`
		for _, tc := range []struct{ before, text, want string }{
			{"", long, "60 context tokens."},
			{turns, "c", "1 message."},
			{turns, long, "60 context tokens and 1 message."},
		} {
			a := send(t, g, "/v1/chat/completions", fmt.Sprintf(`{"model":"sim-large","messages":[%s{"role":"user","content":%q}]}`, tc.before, tc.text))
			if a.status != 422 || !strings.Contains(a.body, "exceeds a temporary limit of "+tc.want) {
				t.Errorf("want %q: %d %s", tc.want, a.status, a.body)
			}
		}
	})
}

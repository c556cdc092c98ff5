package filter

import (
	"hash/maphash"

	"andon/internal/domain/monitoring/likeness"
	"andon/internal/wire"
)

// IsLocal reports whether the rule finds texts without asking a classifier.
func (r *Rule) IsLocal() bool { return r.Set != nil || r.Prompt != nil }

// matchPrompts checks a request against the rules that have a fingerprint.
func (g *Guard) matchPrompts(w wire.Wire, body []byte) *Hit {
	released, hasReleased := w.(but)
	request := likeness.ReadRequest(body, func(text []byte) bool { return hasReleased && released.known(maphash.Bytes(released.seed, text)) })
	for _, i := range g.prompts {
		if m := g.rules[i].Prompt.Load(); m == nil {
			return g.hit(i, Unreadable, 0)
		} else if m.Matches(request) {
			return g.hit(i, Pattern, 0)
		}
	}
	return nil
}

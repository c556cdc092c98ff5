package gateway

import (
	"bytes"
	"net/http"

	"andon/internal/gateway/catalog"
)

// OpenAI's chat API has two names for the bound on output tokens. OpenAI's newer models refuse
// max_tokens. Many other providers of this API know nothing else, and ignore or refuse
// max_completion_tokens. The gateway chooses by the provider's address, until the provider
// shows that it needs the other name.

// usesOldBound reports whether the bound is sent to a model's provider as max_tokens.
func (g *Gateway) usesOldBound(m *catalog.Model) bool {
	if old, ok := g.bounds.Load(m); ok {
		return old.(bool)
	}
	return m.Endpoint.Host == nil || !m.Endpoint.Host.NeedsMaxCompletionTokens()
}

// rebound reports whether the call has to be repeated with the other name for the bound: the
// provider names max_completion_tokens in a refusal, or its answer exceeds the bound. The
// choice is remembered for the model. A call is repeated once.
func (rw *rewriteStage) rebound(c *call, resp *http.Response, body []byte, whole bool) bool {
	x := rw.x
	if rw.change.OutputTokens == 0 || !x.env.Unbounded || !whole {
		return false
	}
	refused := x.tally.unused && bytes.Contains(body, []byte("max_completion_tokens"))
	ignored := answered(resp) && !rw.change.OldBound && rw.exceedsLimit(body)
	if !refused && !ignored {
		return false
	}
	if rw.rebounded { // both names fail: the next call starts with the default
		x.g.bounds.Delete(c.model)
		return false
	}
	rw.rebounded = true
	x.g.bounds.Store(c.model, !rw.change.OldBound)
	return true
}

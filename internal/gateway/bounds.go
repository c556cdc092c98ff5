package gateway

import (
	"bytes"
	"net"
	"net/http"
	"slices"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// OpenAI's chat API has two names for the bound on output tokens. OpenAI's newer models refuse
// max_tokens. Many other providers of this API know nothing else, and ignore or refuse
// max_completion_tokens. The gateway chooses by the provider's address, until the provider
// shows that it needs the other name.

// newBound lists the hosts that need max_completion_tokens; those with a leading dot are
// suffixes.
var newBound = []string{"api.openai.com", ".api.openai.com", ".openai.azure.com", ".cognitiveservices.azure.com", ".services.ai.azure.com"}

// usesOldBound reports whether the bound is sent to a model's provider as max_tokens.
func (g *Gateway) usesOldBound(m *model) bool {
	if old, ok := g.bounds.Load(m); ok {
		return old.(bool)
	}
	host := m.host.Name
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return !slices.ContainsFunc(newBound, func(end string) bool {
		return strings.EqualFold(host, end) || end[0] == '.' && len(host) > len(end) && strings.EqualFold(host[len(host)-len(end):], end)
	})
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
	ignored := answered(resp) && !rw.change.OldBound && rw.beyond(body)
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

// bound is how many output tokens the provider of a chat was allowed, for all choices
// together. It is false if there is no bound.
func (rw *rewriteStage) bound() (int64, bool) {
	n := rw.change.OutputTokens
	if n == 0 || rw.x.rt.API != openai.Chat {
		return 0, false
	}
	choices := rw.x.env.Choices
	if rw.change.Choices > 0 {
		choices = min(choices, rw.change.Choices)
	}
	return n * max(choices, 1), true
}

// slack is how many tokens providers may count in addition to the text, such as those that
// begin and end a turn.
const slack = 16

// beyond reports whether a complete answer exceeds the bound that its provider was given.
func (rw *rewriteStage) beyond(body []byte) bool {
	most, ok := rw.bound()
	if !ok {
		return false
	}
	var u wire.Usage
	rw.x.wr.Usage(rw.x.rt, body, &u)
	return u.Output > most+slack
}

// says counts the events of a stream that hold text. Each is at least one token.
func (rw *rewriteStage) says(framer *wire.Framer, event []byte) int64 {
	x := rw.x
	if data, ok := framer.Data(event, x.scratch[:0]); ok {
		var room [4]wire.Piece
		var scratch []byte
		if slices.ContainsFunc(x.wr.AppendPieces(room[:0], x.rt, data, &scratch), func(p wire.Piece) bool { return len(p.Text) > 0 && p.Kind != wire.PieceTool }) {
			rw.said++
		}
	}
	return rw.said
}

// unheld is why an answer is refused or ended that exceeds a clamp on its tokens.
func (rw *rewriteStage) unheld() *reason {
	return &reason{ruleset: rw.x.under, refused: rw.clampsThat(rw.setsOutput), varies: true,
		detail: "The tokens of an answer are limited for now, and the provider of this model exceeds the limit that was set."}
}

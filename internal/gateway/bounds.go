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

// oldBound reports whether the bound is sent to a model's provider as max_tokens.
func (g accounts) oldBound(m *model) bool {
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
func (x limitStage) rebound(c *call, resp *http.Response, body []byte, whole bool) bool {
	if x.rewrite.OutputTokens == 0 || !x.env.Unbounded || !whole {
		return false
	}
	refused := x.unused && bytes.Contains(body, []byte("max_completion_tokens"))
	ignored := answered(resp) && !x.rewrite.OldBound && x.beyond(body)
	if !refused && !ignored {
		return false
	}
	if x.rebounded { // both names fail: the next call starts with the default
		x.g.bounds.Delete(c.model)
		return false
	}
	x.rebounded = true
	x.g.bounds.Store(c.model, !x.rewrite.OldBound)
	return true
}

// bound is how many output tokens the provider of a chat was allowed, for all choices
// together. It is false if there is no bound.
func (x limitStage) bound() (int64, bool) {
	n := x.rewrite.OutputTokens
	if n == 0 || x.rt.API != openai.Chat {
		return 0, false
	}
	choices := x.env.Choices
	if x.rewrite.Choices > 0 {
		choices = min(choices, x.rewrite.Choices)
	}
	return n * max(choices, 1), true
}

// slack is how many tokens providers may count in addition to the text, such as those that
// begin and end a turn.
const slack = 16

// beyond reports whether a complete answer exceeds the bound that its provider was given.
func (x limitStage) beyond(body []byte) bool {
	most, ok := x.bound()
	if !ok {
		return false
	}
	var u wire.Usage
	x.wr.Usage(x.rt, body, &u)
	return u.Output > most+slack
}

// says counts the events of a stream that hold text. Each is at least one token.
func (x limitStage) says(framer *wire.Framer, event []byte) int64 {
	if data, ok := framer.Data(event, x.scratch[:0]); ok {
		var room [4]wire.Piece
		var scratch []byte
		if slices.ContainsFunc(x.wr.AppendPieces(room[:0], x.rt, data, &scratch), func(p wire.Piece) bool { return len(p.Text) > 0 && p.Kind != wire.PieceTool }) {
			x.said++
		}
	}
	return x.said
}

// unheld is why an answer is refused or ended that exceeds a clamp on its tokens.
func (x limitStage) unheld() *reason {
	return &reason{ruleset: x.under, refused: x.clampsThat(x.setsOutput), varies: true,
		detail: "The tokens of an answer are limited for now, and the provider of this model exceeds the limit that was set."}
}

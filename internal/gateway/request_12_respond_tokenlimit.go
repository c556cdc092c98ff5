package gateway

import (
	"andon/correction"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// tokenLimit is how many output tokens corrections allow a response, for all its choices together. The gateway holds
// the response to it even if the request needed no change, because a server may obey a field that Andon does not know.
type tokenLimit struct {
	tokens int64
	rule   *correction.Rule // the clamp or rate limit that sets it; nil: there is no limit
}

// refusal is why a response that exceeds the limit is withheld or ended.
func (l tokenLimit) refusal(rl *ruleset.Ruleset) *reason {
	return &reason{ruleset: rl, refused: []*correction.Rule{l.rule}, varies: true,
		detail: "Output tokens are temporarily limited, and the model's response exceeded the limit. Ask for a shorter response."}
}

// answerCount returns how many answers a request gets under a clamp on choices. 0 means no clamp.
func answerCount(e *wire.Envelope, clamp int64) int64 {
	choices := e.Choices
	if clamp > 0 {
		choices = min(choices, clamp)
	}
	return wire.Product(max(choices, 1), max(e.Prompts, 1))
}

// tokenLimit returns the limit for the response of the current attempt.
func (rw *rewriteStage) tokenLimit() tokenLimit {
	x := rw.x
	limit, each := x.limits.outputLeft, x.verdict.OutputTokens
	if x.rt.Op != wire.OpGenerate || each == 0 {
		return limit
	}
	tokens := wire.Product(each, answerCount(&x.env, x.verdict.Choices))
	if x.env.Advice > 0 { // the usage includes an advisor, whose own limit cannot be below MinThinking
		tokens = wire.Sum(tokens, max(each, wire.MinThinking))
	}
	for _, r := range x.verdict.Clamps {
		if r.Alone().OutputTokens == each && (limit.rule == nil || tokens < limit.tokens) {
			return tokenLimit{tokens: tokens, rule: r}
		}
	}
	return limit
}

// exceedsLimit reports whether a whole response has more tokens than corrections allow.
func (rw *rewriteStage) exceedsLimit(body []byte) bool {
	limit := rw.tokenLimit()
	if limit.rule == nil {
		return false
	}
	rw.length.Reset()
	rw.length.AddBody(rw.x.wr, rw.x.rt, body)
	return rw.length.Exceeds(limit.tokens)
}

// eventExceeds measures the next event of a stream, and reports whether the stream exceeds the limit with it.
func (rw *rewriteStage) eventExceeds(limit tokenLimit, framer *wire.Framer, event []byte) bool {
	x := rw.x
	if data, ok := framer.Data(event, x.scratch[:0]); ok {
		rw.length.AddEvent(x.wr, x.rt, data, wires.RepeatsText(x.rt))
	}
	return rw.length.Exceeds(limit.tokens)
}

// correctUsage counts the reported output tokens once for each choice, if the response is known to have more than
// were reported. For example, llama.cpp reports the usage of only one of several choices.
func (x *exchange) correctUsage(atLeast int64) {
	if usage := &x.tally.usage; atLeast > usage.Output {
		usage.Output = wire.Product(usage.Output, answerCount(&x.env, x.verdict.Choices))
	}
}

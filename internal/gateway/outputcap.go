package gateway

import (
	"bytes"
	"net/http"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// Providers refuse a maximum of output tokens that exceeds the model's own cap, and the gateway does not know these
// caps. So if a provider refuses a maximum above smallBound that the gateway has added, the request is sent once more
// with a smaller one. A cap that the refusal names is remembered when that attempt has been served.

// capRetry says how a request is sent again after its maximum was refused.
type capRetry struct {
	model  *catalog.Model
	tokens int64 // the largest maximum to add; 0: add none, because the model's context limits the response
	named  bool  // the provider has named tokens as its cap
}

// findOutputCap returns the most output tokens that the model returns in one answer, as far as the gateway knows.
func (l *limitStage) findOutputCap() int64 {
	if tokens, ok := l.x.g.outputCaps.Load(l.x.call.model); ok {
		return tokens.(int64)
	}
	return longestOutput
}

// chooseLargeMaximum returns the maximum to add to a request that has none, and that may get this many tokens in each
// answer. It returns 0 to add none.
func (l *limitStage) chooseLargeMaximum(tokens int64) int64 {
	x := l.x
	hasField := x.env.InsertKey != "" || len(x.env.MaxAt) > 0 || x.env.MaxNull.End > 0
	switch {
	case !hasField || tokens >= l.findOutputCap():
		return 0
	case x.rt.API == openai.Completions && !x.env.Boundless:
		return 0 // Its default is 16 tokens, which a maximum would raise.
	case !x.call.can.Resend:
		return 0 // A refusal would be final.
	case l.capRetry != nil && l.capRetry.model == x.call.model:
		return min(tokens, l.capRetry.tokens)
	}
	return tokens
}

// retriesWithSmallerMaximum reports whether the provider may have refused a maximum that the gateway has added, and
// prepares the next attempt.
func (l *limitStage) retriesWithSmallerMaximum(status int, body []byte) bool {
	x := l.x
	sent := x.rewrite.change.OutputTokens
	if sent == 0 || sent != l.largeMaximum || !x.tally.unused || l.capRetry != nil && l.capRetry.model == x.call.model {
		return false
	}
	message := bytes.ToLower(body)
	mentions := func(text string) bool { return bytes.Contains(message, []byte(text)) }
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status >= http.StatusInternalServerError:
		return false
	case status == http.StatusTooManyRequests && !mentions("too large"), !mentions("token") && !mentions("budget"):
		return false
	}
	retry := &capRetry{model: x.call.model, tokens: smallBound}
	switch named := upstream.FindNamedCap(message, sent); {
	case mentions("context"):
		retry.tokens = 0
	case status != http.StatusBadRequest && status != http.StatusUnprocessableEntity || mentions("budget"):
		// The numbers are those of a quota, or of the budget for reasoning.
	case named > 0:
		retry.tokens = named
		retry.named = true
	case mentions("max_completion_tokens") && !x.rewrite.rebounded:
		return false // The field needs its other name; see rebound.
	}
	l.capRetry = retry
	return true
}

// rememberOutputCap stores the cap with which the provider has served the second attempt.
func (l *limitStage) rememberOutputCap() {
	x := l.x
	retry := l.capRetry
	if retry != nil && retry.named && retry.model == x.call.model && x.tally.usage != (wire.Usage{}) {
		x.g.outputCaps.Store(retry.model, retry.tokens)
	}
}

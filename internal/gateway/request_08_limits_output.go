package gateway

import (
	"bytes"
	"math"
	"net/http"
	"sort"
	"time"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// A response gets only output tokens that its request has reserved, so that concurrent requests cannot each use
// what is left of a limit. A stream reserves more while it grows, and ends when nothing is left. Any other
// response cannot be ended early, so its maximum is lowered to its reservation. Under a spend limit, such a response
// first reserves what it could use, because withholding it would save no money. So does a background response.

const (
	smallBound    = 4096    // a maximum of output tokens that every model accepts
	longestOutput = 1 << 17 // no model returns more tokens in one response
	longAnswer    = 1 << 15 // few responses are longer
	coverStep     = 32      // tokens that a growing response reserves in advance
)

// One running request can hold all that is left of a spend limit, and other gateways learn of its end a moment later.
// So a request that finds the rest reserved looks again for a second before it is refused.
const (
	heldLookEvery = 20 * time.Millisecond
	heldLooks     = int(time.Second / heldLookEvery)
)

// guessOutput returns the output tokens to reserve for a request that sets no maximum.
func (l *limitStage) guessOutput() int64 {
	if l.x.env.Stream || l.x.job.kind == job.Background {
		return unboundedAsks
	}
	return smallBound
}

// countsOutput reports whether the length of the response counts under a grant.
func (l *limitStage) countsOutput(g *grant) bool {
	switch g.metric() {
	case "output_tokens", "total_tokens":
		return true
	case correction.MetricSpend:
		return l.x.probe == nil && l.x.call.can.Rewrite && l.tariff.ChargesOutput()
	}
	return false
}

// convertToOutput returns how many output tokens an amount of a grant's metric allows.
func (l *limitStage) convertToOutput(g *grant, amount int64) int64 {
	switch g.metric() {
	case "total_tokens":
		amount -= g.input
	case correction.MetricSpend:
		amount = l.tariff.AffordableOutput(amount, g.input)
	}
	return max(amount, 1)
}

// convertFromOutput returns what a response with so many output tokens counts under a grant.
func (l *limitStage) convertFromOutput(g *grant, tokens int64) int64 {
	switch g.metric() {
	case "total_tokens":
		return g.input + tokens
	case correction.MetricSpend:
		return l.tariff.Count(wire.Usage{Output: tokens}, g.input)
	}
	return tokens
}

// boundAnswer limits the output tokens of the response to what the limits on tokens and spend leave.
func (l *limitStage) boundAnswer(now int64) {
	x := l.x
	if x.rt.Op != wire.OpGenerate {
		return
	}
	l.covered = math.MaxInt64
	for i := range l.grants {
		g := &l.grants[i]
		if !l.countsOutput(g) {
			continue
		}
		isSpend := g.rule.Correction.IsSpendLimit()
		isBackground := x.job.kind == job.Background
		canEnd := x.env.Stream && !isBackground
		if isBackground || isSpend && !canEnd {
			l.reserveLongestResponse(g, now, l.chooseShare(g, now))
		}
		left := l.convertToOutput(g, g.Room(now))
		reserved := l.convertToOutput(g, g.Reserved())
		allowed := reserved
		if canEnd || reserved >= wire.Product(longestOutput, answerCount(&x.env, 0)) {
			allowed = left
		}
		l.lowerMaximum(g.rule, allowed, isSpend || isBackground)
		if isBackground {
			continue // Its bill takes the grants.
		}
		if isSpend && (!x.env.Stream || left > longestOutput) {
			continue // Withholding a finished response would save no money.
		}
		l.covered = min(l.covered, reserved)
		if l.outputLeft.rule == nil || left < l.outputLeft.tokens {
			l.outputLeft = tokenLimit{tokens: left, rule: g.rule}
		}
	}
}

// chooseShare returns the most output tokens that a request may reserve. One without a maximum leaves room for other
// requests, because most responses are short, and a few reservations would otherwise hold the whole limit.
func (l *limitStage) chooseShare(g *grant, now int64) int64 {
	isSpend := g.rule.Correction.IsSpendLimit()
	if l.x.env.MaxTokens > 0 || isSpend && l.x.job.kind == job.Background {
		return math.MaxInt64
	}
	left := l.convertToOutput(g, g.Room(now))
	switch {
	case !isSpend:
		return left / 2
	case g.IsAlone():
		return max(left/2, longAnswer)
	}
	return max(left/8, smallBound)
}

// reserveLongestResponse raises a reservation to all that the response could use, up to so many tokens and as far as
// the limit allows.
func (l *limitStage) reserveLongestResponse(g *grant, now, share int64) {
	_, tokens := l.estimateWith("output_tokens", l.findOutputCap())
	tokens = min(tokens, share, wire.Product(longestOutput, answerCount(&l.x.env, 0)))
	g.Widen(now, l.convertFromOutput(g, tokens))
}

// holdUntilUsage reserves all that a finished answer could have cost. Otherwise a client could start many more
// requests before the usage shows its hidden reasoning.
func (l *limitStage) holdUntilUsage() {
	for i := range l.grants {
		if g := &l.grants[i]; g.rule.Correction.IsSpendLimit() && l.countsOutput(g) {
			l.reserveLongestResponse(g, l.x.g.limits.Now(l.x.g.clock.Mono()), math.MaxInt64)
		}
	}
}

// lowerMaximum makes the request ask for at most so many output tokens in all its choices. A request without a
// maximum gets a large one only if addsLarge is set, because some models refuse large values.
func (l *limitStage) lowerMaximum(rule *correction.Rule, tokens int64, addsLarge bool) {
	env, v := &l.x.env, &l.x.verdict
	each := max(tokens/answerCount(env, 0), 1)
	isLarge := env.MaxTokens == 0 && each >= smallBound
	if env.MaxTokens > 0 && env.MaxTokens <= each || isLarge && !addsLarge {
		return
	}
	if isLarge {
		each = l.chooseLargeMaximum(each)
	}
	if each == 0 || v.OutputTokens > 0 && v.OutputTokens <= each {
		return
	}
	v.OutputTokens = each
	v.Clamps = append(v.Clamps, rule)
	if isLarge {
		l.largeMaximum = each
	}
}

// coverOutput extends the reservations to the measured length of the response. It returns why the caller must
// not get the response, or nil.
func (l *limitStage) coverOutput(length *wire.Length) *reason {
	if l.outputLeft.rule == nil || !length.Exceeds(l.covered) {
		return nil
	}
	x := l.x
	now := x.g.limits.Now(x.g.clock.Mono())
	tokens := int64(sort.Search(math.MaxInt32, func(n int) bool { return !length.Exceeds(int64(n)) }))
	l.covered = math.MaxInt64
	for i := range l.grants {
		g := &l.grants[i]
		if !l.countsOutput(g) || g.rule.Correction.IsSpendLimit() && !x.env.Stream {
			continue
		}
		if !g.Extend(now, l.convertFromOutput(g, tokens), l.convertFromOutput(g, tokens+coverStep)) {
			return &reason{ruleset: x.under, refused: []*correction.Rule{g.rule}, varies: true,
				detail: "The response needs more than what other requests have left of the " + refusal.Limit(&g.rule.Correction.Params) + ". Ask for a shorter response."}
		}
		l.covered = min(l.covered, l.convertToOutput(g, g.Reserved()))
	}
	return nil
}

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
	case mentions("context"), mentions("tokens + "): // The limit is for the prompt and the response together.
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

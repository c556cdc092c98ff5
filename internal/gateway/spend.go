package gateway

import (
	"net/http"
	"strconv"

	"andon/correction"
	"andon/internal/gateway/limit"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/spend"
	"andon/internal/wire"
)

// billedUsage returns the usage that the provider charges for, and false if it only returned an error.
func (x *exchange) billedUsage() (wire.Usage, bool) {
	t := &x.tally
	u := x.completeUsage()
	u.Output = t.outputTokens()
	failed := x.limits.failed || x.outcome.failure != "" || x.outcome.status >= http.StatusBadRequest && x.call.state.Load() != gone
	hasOutput := t.text.HasText() || t.events > 1 && x.outcome.failure != failureErrorEvent
	if failed && !hasOutput && t.usage == (wire.Usage{}) {
		return wire.Usage{}, false
	}
	return u, true
}

// cost returns what the request has cost in US dollars. input is its estimated input tokens.
func (x *exchange) cost(t spend.Tariff, input int64) (dollars float64) {
	if u, billed := x.billedUsage(); billed {
		dollars, _ = t.Cost(u, input)
	}
	return dollars
}

// settleGrant replaces one reservation by what the request has used.
func (l *limitStage) settleGrant(g *grant, now int64) {
	x := l.x
	switch u, billed := x.billedUsage(); {
	case !g.rule.Correction.IsSpendLimit():
		g.settle(now, u, x.tally.parsed.ToolCalls)
	case !billed:
		g.Free(now)
	default:
		g.Settle(now, l.tariff.Count(u, g.input))
	}
}

// askSpend returns what the request reserves under a spend limit.
func (l *limitStage) askSpend() limit.Ask {
	x := l.x
	if x.probe != nil {
		return limit.Ask{N: 1, AtMost: true} // A probe tests the last millionth of a limit.
	}
	input, output := l.estimateWith("output_tokens", l.guessOutput())
	return x.tariff(x.call.model).Reserve(input, output, x.env.MaxTokens == 0 && x.verdict.OutputTokens == 0)
}

// checkSpend returns why a spend limit refuses the request however long it waits, or nil.
func (l *limitStage) checkSpend(rl *ruleset, r *correction.Rule) *reason {
	if !r.Correction.IsSpendLimit() || l.spares(r) {
		return nil
	}
	x, params := l.x, &r.Correction.Params
	if !x.tariff(x.call.model).IsKnown() {
		return refuseUnpriced(rl, r, x.call.req.Model)
	}
	if unpriced := x.findUnpricedOptions(x.call.model); len(unpriced) > 0 {
		return refuseUnpricedOptions(rl, r, x.call.req.Model, unpriced)
	}
	if l.askSpend().Least <= params.Maximum() {
		return nil
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{r},
		detail: "This request could cost more than the whole " + refusal.Limit(params) + ". Send a shorter prompt, or lower the maximum of output tokens."}
}

func refuseUnpriced(rl *ruleset, r *correction.Rule, model string) *reason {
	return &reason{ruleset: rl, refused: []*correction.Rule{r}, code: "andon_no_price",
		detail: "A spend limit applies, and this gateway has no price for this kind of request to the model " + strconv.Quote(model) +
			". Use another model, or ask the gateway's operator to set a price."}
}

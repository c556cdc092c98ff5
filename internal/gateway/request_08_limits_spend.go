package gateway

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/domain/record"
	"andon/internal/domain/spend"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/wires"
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

// charge returns what a request that has ended has used and cost, for signals and metrics.
func (x *exchange) charge(c *call) spend.Charge {
	u, isBilled := x.billedUsage()
	tariff := x.tariff(c.model)
	estimate := x.estimateInput(c)
	wasServed := x.outcome.class == record.Served || x.outcome.class == record.Fallback
	hasUsed := u.Input+u.Output+estimate > 0 || tariff.Basis == spend.Requests && wasServed
	if !isBilled || !hasUsed || x.rt.Op == wire.OpCountTokens || x.rt.Answers {
		return spend.Charge{}
	}
	return tariff.Charge(u, estimate)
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
		x.rememberStoredPrompt(&u)
	}
}

// askSpend returns what the request reserves under a spend limit.
func (l *limitStage) askSpend() limit.Ask {
	x := l.x
	if x.probe != nil {
		return limit.Ask{N: 1, AtMost: true} // A probe tests the last millionth of a limit.
	}
	input, output := l.estimateWith("output_tokens", l.guessOutput())
	input += l.pricing.stored.tokens
	return x.tariff(x.call.model).Reserve(input, output, x.env.MaxTokens == 0 && x.verdict.OutputTokens == 0)
}

// reserveHiddenCosts adds to the reservations of an admitted request, as far as its spend limits allow. These costs
// are guesses, so they keep parallel requests out but need not fit into a limit.
func (l *limitStage) reserveHiddenCosts(now int64) {
	if l.x.rt.Op != wire.OpGenerate || l.x.probe != nil {
		return
	}
	for i := range l.grants {
		if g := &l.grants[i]; g.rule.Correction.IsSpendLimit() {
			g.Widen(now, g.Reserved()+l.guessHiddenCosts(g.input))
		}
	}
}

// guessHiddenCosts returns what a request may cost beyond its prompt and its text, in millionths of a dollar.
func (l *limitStage) guessHiddenCosts(input int64) int64 {
	_, output := l.estimateWith("output_tokens", smallBound)
	hidden := l.tariff.GuessImages(input, output)
	if l.pricing.stored.unknown {
		hidden += l.tariff.GuessStoredPrompt(input)
	}
	if l.tariff.Second != nil && l.x.env.OffersAdvisor() {
		hidden += l.tariff.GuessAdvice(input)
	}
	return hidden
}

// storedPrompt describes the conversation at the provider that a request continues.
type storedPrompt struct {
	tokens  int64
	unknown bool // the gateway has not seen its size
}

// findStoredPrompt returns the size of the stored conversation that the request continues, if a limit applies.
func (x *exchange) findStoredPrompt() (stored storedPrompt) {
	if !x.env.Continues || len(x.verdict.Limits)+len(x.verdict.Shadow) == 0 {
		return stored
	}
	for _, name := range x.env.Session {
		if strings.HasPrefix(name, "response:") || strings.HasPrefix(name, "conversation:") {
			tokens, known := x.g.sessions.sizes.Find(name)
			stored.tokens = max(stored.tokens, tokens)
			stored.unknown = stored.unknown || !known
		}
	}
	return stored
}

// rememberStoredPrompt records the size of the conversation for the requests that continue from this response.
func (x *exchange) rememberStoredPrompt(u *wire.Usage) {
	if u.Input == 0 || !wires.KeepsAnswers(x.rt) {
		return
	}
	tokens := wire.Sum(u.Input, u.Output)
	x.g.sessions.sizes.Remember("response:", x.tally.parsed.ID, tokens)
	x.g.sessions.sizes.Remember("conversation:", x.tally.parsed.Conversation, tokens)
}

// checkSpend returns why a spend limit refuses the request however long it waits, or nil.
func (l *limitStage) checkSpend(rl *ruleset.Ruleset, r *correction.Rule) *reason {
	if !r.Correction.IsSpendLimit() || l.spares(r) {
		return nil
	}
	x, params := l.x, &r.Correction.Params
	if !x.tariff(x.call.model).IsKnown() {
		return refuseUnpriced(rl, r, &x.call.req, x.tariff(x.call.model))
	}
	if unpriced := x.findUnpricedOptions(x.call.model); len(unpriced) > 0 {
		return refuseUnpricedOptions(rl, r, x.call.model.Name, unpriced)
	}
	if l.askSpend().Least <= params.Maximum() {
		return nil
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{r},
		detail: "This request could cost more than the whole " + refusal.Limit(params) + ". " + l.suggestCheaperRequest()}
}

// suggestCheaperRequest tells the caller how to make the request fit into a spend limit.
func (l *limitStage) suggestCheaperRequest() string {
	x := l.x
	switch {
	case l.pricing.asked.Images > 1:
		return "Ask for fewer images."
	case spend.BasisOf(x.rt.Op) == spend.Requests:
		return "Use a cheaper model, or ask the gateway's operator to raise the limit."
	case x.rt.Op == wire.OpEmbed:
		return "Send less input."
	case l.pricing.stored.tokens > x.env.InputTokens(len(x.body)):
		return "The stored conversation counts as input. Start a new conversation, or lower the maximum of output tokens."
	}
	return "Send a shorter prompt, or lower the maximum of output tokens."
}

// missingPriceAdvice tells a caller what to do about a model without a price.
const missingPriceAdvice = "Use another model, or ask the gateway's operator to give this one a price in gateway.models, " +
	"or to set gateway.prices_file to a price table that lists it."

// refuseUnpriced returns the refusal of a request without a price. It names the deployment or fine-tune that lacks one.
func refuseUnpriced(rl *ruleset.Ruleset, r *correction.Rule, q *correction.Request, tariff spend.Tariff) *reason {
	subject := "the model " + strconv.Quote(cmp.Or(q.Derivative, q.Model))
	if tariff.Price != nil {
		subject = "this kind of request to " + subject
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{r}, code: "andon_no_price",
		detail: "A spend limit applies, and this gateway has no price for " + subject + ". " + missingPriceAdvice}
}

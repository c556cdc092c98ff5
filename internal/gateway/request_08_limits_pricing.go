package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
	"andon/order"
)

// pricing holds what the cost of an attempt depends on, besides its model and the usage in its response.
type pricing struct {
	asked      order.Breakdown  // see spend.Tariff.Asked
	hasOptions bool             // asked is not empty
	stored     storedPrompt     // the earlier turns that the provider adds to the prompt
	named      []*catalog.Model // the second models that the request names
	headerTier string           // the service tier that the response's headers name
	onlyEnd    bool             // the response was too large to read, except for its end
}

// tariff returns how the request is priced if m serves it. m may be nil.
func (x *exchange) tariff(m *catalog.Model) spend.Tariff {
	t := spend.Tariff{Basis: spend.BasisOf(x.rt.Op)}
	if m == nil {
		return t
	}
	p := &x.limits.pricing
	t.Price = m.EffectivePrice
	t.Models = m
	if p.hasOptions {
		t.Asked = &p.asked
	}
	for _, other := range p.named {
		price := cmp.Or(other.EffectivePrice, &spend.AssumedSecondModel)
		if t.Second == nil || price.OutputPerM > t.Second.OutputPerM {
			t.Second = price
		}
	}
	return t
}

// noteOptions finds the options with their own price in a request that has been decided.
func (x *exchange) noteOptions(c *call) {
	p := &x.limits.pricing
	*p = pricing{}
	switch {
	case x.probe != nil: // It tests its own correction, and must not be refused for a missing rate.
		return
	case x.rt.Op == wire.OpImage:
		p.asked.Images = answerCount(&x.env, x.verdict.Choices)
	case x.rt.API == openai.Search:
		p.asked.Searches = 1
	case x.rt.Op != wire.OpGenerate:
		return
	case len(x.verdict.Strips) > 0:
		removal := without(&x.verdict)
		p.asked = x.env.ListOptions(x.rt, &removal)
	default:
		p.asked = x.env.ListOptions(x.rt, nil)
	}
	if tier := wires.FindTier(x.r.Header); tier != order.TierStandard {
		p.asked.Tier = wire.ChooseTier(p.asked.Tier, tier)
	}
	p.hasOptions = p.asked != order.Breakdown{}
	p.stored = x.findStoredPrompt()
	for _, other := range c.others {
		if slices.Contains(x.env.Others, other.UpstreamModel) {
			p.named = append(p.named, other)
		}
	}
}

// noteAudio records which audio a realtime session with these features uses.
func (p *pricing) noteAudio(features correction.Features) {
	p.asked = order.Breakdown{}
	if features&correction.AudioInput != 0 {
		p.asked.AudioInput = 1
	}
	if features&correction.AudioOutput != 0 {
		p.asked.AudioOutput = 1
	}
	p.hasOptions = p.asked != order.Breakdown{}
}

// noteResponseHeaders finds the tier that has served a request which asked for one.
func (p *pricing) noteResponseHeaders(resp *http.Response) {
	if p.asked.Tier != "" {
		p.headerTier = wires.FindTier(resp.Header)
	}
}

// completeUsage returns the reported usage, with what only the request or another part of the response shows.
func (x *exchange) completeUsage() wire.Usage {
	u := x.tally.usage
	if x.lacksFinalUsage() {
		x.tally.parsed.Paid.RaiseUsage(&u)
	}
	if u.Input == 0 || x.call.model == nil {
		return u
	}
	p, m := &x.limits.pricing, x.call.model
	u.Tier = cmp.Or(u.Tier, p.headerTier)
	if p.asked.CacheWrite1h > 0 && u.CacheWrite1h == 0 { // Not every API reports how long it keeps what it has written.
		u.CacheWrite1h = u.CacheWrite
	}
	asked := p.asked
	if pricetable.SearchesUnasked(m.EffectivePrice, m.UpstreamModel) {
		asked.Searches = 1
	}
	if wire.SearchesUnreported(x.rt, &asked, m.UpstreamModel, x.tally.parsed.ToolCalls) {
		u.Searches = max(u.Searches, x.tally.parsed.Paid.Searches, 1)
	}
	if p.onlyEnd {
		spend.AssumeToolCalls(&u.Breakdown, &p.asked)
	}
	if u.Steps != nil {
		return u
	}
	for _, other := range p.named { // A router has fallen back to one of the request's other models.
		if other.UpstreamModel == x.tally.parsed.Model && other.UpstreamModel != m.UpstreamModel {
			u.Steps = &[]wire.Step{u.ToStep(other.UpstreamModel)}
		}
	}
	return u
}

// lacksFinalUsage reports whether the response has no usage, or only that of a stream's beginning.
func (x *exchange) lacksFinalUsage() bool {
	return x.tally.usage.Input == 0 || x.env.Stream && x.tally.parsed.Status == ""
}

// findTariff returns the current prices for a recorded request.
func (g *Gateway) findTariff(name, derivative, version string) spend.Tariff {
	return g.catalog().FindTariff(name, derivative, version)
}

// findUnpricedOptions returns the options and the second models of the request that have no price if m serves it.
func (x *exchange) findUnpricedOptions(m *catalog.Model) []order.UnpricedOption {
	unpriced := x.tariff(m).FindUnpricedOptions()
	for _, other := range x.limits.pricing.named {
		if other.EffectivePrice == nil {
			unpriced = append(unpriced, spend.NameSecondModel(other.Name))
		}
	}
	return unpriced
}

// refuseUnpricedOptions returns why a cap on spending refuses a request with these options.
func refuseUnpricedOptions(rl *ruleset.Ruleset, r *correction.Rule, model string, unpriced []order.UnpricedOption) *reason {
	names := slicesx.Map(unpriced, func(option order.UnpricedOption) string { return option.Name })
	settings := slicesx.Map(unpriced, func(option order.UnpricedOption) string { return option.Setting })
	return &reason{ruleset: rl, refused: []*correction.Rule{r}, code: "andon_no_price",
		detail: "A spend limit applies, and this gateway has no price for " + words.And(names) + " with the model " + strconv.Quote(model) +
			". Send the request without that option, or ask the gateway's operator to add a price for it (" + strings.Join(slices.Compact(settings), ", ") + ")."}
}

// reportAssumedRates counts a response that was charged at an assumed rate, and logs the first for each missing setting.
func (x *exchange) reportAssumedRates(m *catalog.Model) {
	if m == nil || m.EffectivePrice == nil || x.rt.Answers {
		return
	}
	u := x.completeUsage()
	for _, option := range x.tariff(m).FindAssumedRates(&u) {
		x.g.metrics.assumedRates.WithLabelValues(m.Name, option.Setting).Inc()
		if _, logged := x.g.metrics.loggedRates.LoadOrStore([2]string{m.Name, option.Setting}, true); !logged {
			x.g.log.Warn("a response reports usage that has no price, so it is charged at a high assumed rate; add the setting to the model's price",
				"model", m.Name, "usage", refusal.Printable(option.Name), "setting", option.Setting, "request", x.id)
		}
	}
}

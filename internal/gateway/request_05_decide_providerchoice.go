package gateway

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire/conversation"
)

// With `fallbacks: "default"`, Anthropic chooses another of its models after a refusal. The gateway cannot know which,
// so it removes the option while a correction restricts any of them more than the requested model. Refusing the request
// would turn the stop of one model into an outage of all, because some clients always send the option.

// acceptProviderChoice reports whether a name in the request's list of other models is that option. It then notes the
// models that the provider may choose from.
func (x *exchange) acceptProviderChoice(c *call, asked *catalog.Model, name string) bool {
	if name != conversation.DefaultFallbacks || c.providerChooses || !c.can.Rewrite || x.catalog.HasName(name) {
		return false
	}
	if !x.asConversation(x.body).HasDefaultFallbacks() {
		return false
	}
	c.providerChooses = true
	for _, m := range x.catalog.Hosted {
		// The provider also has the models that this gateway buys from other sellers.
		isClaude := strings.Contains(strings.ToLower(m.UpstreamModel+" "+m.CountsAs), "claude")
		if m.Endpoint.BaseURL == asked.Endpoint.BaseURL || isClaude {
			c.choices = append(c.choices, m.ListConfigured()...)
		}
	}
	return true
}

// decideProviderChoice takes the choice away from the provider if it could evade a correction.
func (x *exchange) decideProviderChoice(c *call, rl *ruleset.Ruleset, now correction.Span) {
	if len(c.choices) == 0 || x.g.cfg.Observes() {
		return
	}
	own := listRestrictions(&x.verdict)
	isRestricted := func(m *catalog.Model) bool {
		q := c.req
		m.Describe(&q)
		var v correction.Verdict
		rl.Policy.Decide(&q, now, &v)
		isNew := func(r *correction.Rule) bool { return !slices.Contains(own, r) }
		return !v.Allowed() || len(v.Pins) > 0 || slices.ContainsFunc(listRestrictions(&v), isNew)
	}
	// The chosen model may have no price here.
	if c.model.Upstream != c.asked.Upstream || slices.ContainsFunc(own, limitsSpend) || slices.ContainsFunc(c.choices, isRestricted) {
		x.g.live.change(c, func() { c.choices = nil })
	}
}

// listRestrictions returns the rules that restrict a request which a verdict allows.
func listRestrictions(v *correction.Verdict) []*correction.Rule {
	return slices.Concat(v.Limits, v.Clamps, v.Strips, v.Guards, v.Filters, v.Instructions, v.Sessions)
}

func limitsSpend(r *correction.Rule) bool {
	params := &r.Correction.Params
	_, capsSessions := params.Clamp["session_spend"]
	return params.Metric == correction.MetricSpend || capsSessions
}

// removeProviderChoice returns the body for the provider, without the option if decideProviderChoice has taken it away.
func (x *exchange) removeProviderChoice(c *call, body []byte) []byte {
	if !c.providerChooses || len(c.choices) > 0 {
		return body
	}
	return x.asConversation(body).RemoveFallbacks()
}

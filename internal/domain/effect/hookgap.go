package effect

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Hooks lack nearly every capability, but they still enforce stops, blocks and disabled tools. Their gaps therefore
// follow from FindCheckEffect and not from capabilities.

const precheckAdvice = " If all your coding agents also use the proxy, set gateway.hooks.precheck, " +
	"which leaves filters and pauses to the proxy too."

// keyDims are the conditions whose values come from an API key, which Claude Enterprise does not send.
const keyDims = correction.DimKeys | correction.DimTiers | correction.DimAttributes | correction.DimUseCases

// ListHooks returns the channels of the gateway's hooks whose callers can be in a correction's scope. It leaves out a
// precheck, whose requests go on to a proxy.
func (g *Gateway) ListHooks(c *correction.Correction) (hooks []Channel) {
	for _, e := range g.Endpoints {
		if channel := ChannelAt(e); channel.Hook && !channel.Precheck && channel.mayHaveCallersOf(c) {
			hooks = append(hooks, channel)
		}
	}
	return hooks
}

// mayHaveCallersOf reports whether a correction can apply to any caller of the channel.
func (c Channel) mayHaveCallersOf(cor *correction.Correction) bool {
	if c.Name != order.EndpointAnthropicHooks || allowsOnly(cor) || len(cor.Links) > 0 {
		return true
	}
	scope := &cor.Scope
	if len(scope.Orgs) > 0 && !slices.Contains(scope.Orgs, c.Org) {
		return false
	}
	return scope.Unknown == "include" || !scope.Has(keyDims)
}

// describeOmission returns what a hook leaves unenforced of a correction, as words that follow "cannot", or "".
func (c Channel) describeOmission(cor *correction.Correction) string {
	onCheck := c.FindCheckEffect(cor)
	if !onCheck.Acts() || onCheck.Omits != "" {
		return onCheck.Omits
	}
	scope := &cor.Scope
	asksAboutRequest := correction.WhenAsks(scope.When, "requests")
	for _, except := range cor.Except.Alternatives() {
		asksAboutRequest = asksAboutRequest || correction.WhenAsks(except.When, "requests")
	}
	switch {
	case asksAboutRequest:
		return "evaluate a condition on a request's size, parameters or features"
	case len(scope.Tools) > 0, correction.WhenAsks(scope.When, "tools"):
		return "tell which tools a request offers"
	case c.Name == order.EndpointAnthropicHooks && needsAddress(cor):
		return "tell a caller's IP address or country"
	}
	return ""
}

// needsAddress reports whether a correction misses the callers whose IP address is not known.
func needsAddress(c *correction.Correction) bool {
	scope := &c.Scope
	isListed := scope.Has(correction.DimIPs|correction.DimCountries) && scope.Unknown != "include" && !allowsOnly(c)
	return isListed || correction.WhenAsks(scope.When, "ips") || correction.WhenAsks(scope.When, "countries")
}

// addHookGaps adds the parts of a correction that the gateway's hooks do not enforce.
func (g *Gateway) addHookGaps(gap Gap, c *correction.Correction) Gap {
	hooks := g.ListHooks(c)
	for len(hooks) > 0 {
		cannot := hooks[0].describeOmission(c)
		isAlike := func(hook Channel) bool { return hook.describeOmission(c) == cannot }
		gap = g.addHookGap(gap, slicesx.Filter(hooks, isAlike), cannot)
		hooks = slices.DeleteFunc(hooks, isAlike)
	}
	return gap
}

// HasHookGap reports whether the gateway's hooks leave a part of a correction unenforced.
func (g *Gateway) HasHookGap(c *correction.Correction) bool {
	return slices.ContainsFunc(g.ListHooks(c), func(hook Channel) bool { return hook.describeOmission(c) != "" })
}

// addHookLimits adds the kinds of corrections that the gateway's hooks do not enforce.
func (g *Gateway) addHookLimits(gap Gap) Gap {
	hooks := g.ListHooks(&correction.Correction{})
	return g.addHookGap(gap, hooks, "apply limits, clamps, instructions, pins, or filters on a response's text")
}

// addHookGap adds something that some hooks cannot do, unless that is empty.
func (g *Gateway) addHookGap(gap Gap, hooks []Channel, cannot string) Gap {
	if g.Observes || len(hooks) == 0 || cannot == "" {
		return gap
	}
	clause := "sees only prompts and tool calls at " + nameHooks(hooks) + ", so it cannot " + cannot + " there"
	hookGap := g.newGap(CauseEndpoint, []order.Capability{order.CanInspect}, clause)
	if slices.ContainsFunc(hooks, func(hook Channel) bool { return hook.Name == order.EndpointAgentHooks }) {
		hookGap.Text += precheckAdvice
	}
	return joinGaps(gap, hookGap, clause)
}

func nameHooks(hooks []Channel) string { return strings.Join(slicesx.Map(hooks, nameHook), " and ") }

func nameHook(hook Channel) string {
	if hook.Name == order.EndpointAnthropicHooks {
		return "its hook for Claude Enterprise"
	}
	return "its agent hooks"
}

// DescribeRefusedChecks returns a sentence about the checks that the gateway refuses where a proxy would redact or
// reroute the request, or "". That is no gap, because it is all that a correction promises at a hook.
func (g *Gateway) DescribeRefusedChecks(c *correction.Correction) string {
	if c.Mode == correction.Shadow || !g.CanRefuse() {
		return ""
	}
	hooks := slicesx.Filter(g.ListHooks(c), func(hook Channel) bool {
		onCheck := hook.FindCheckEffect(c)
		return onCheck.Refuses || onCheck.FiltersPrompt || onCheck.FiltersCalls
	})
	if len(hooks) == 0 {
		return ""
	}
	instead := g.describeReroute(c)
	if f := c.Params.Filter; f != nil && f.Action == "redact" {
		instead = "redact text"
	}
	if instead == "" {
		return ""
	}
	return g.Name + " refuses the affected prompts and tool calls at " + nameHooks(hooks) + ", because a hook cannot " + instead + "."
}

// MissesUnknownModel reports whether the gateway's hooks can get checks that a correction would restrict if they
// named their model.
func (g *Gateway) MissesUnknownModel(c *correction.Correction) bool {
	acts := func(hook Channel) bool { return hook.FindCheckEffect(c).Acts() }
	if !slices.ContainsFunc(g.ListHooks(c), acts) || !g.CanRefuse() {
		return false
	}
	return c.Scope.MissesUnknownModel() || AsksAboutModel(c.Scope.When)
}

// AsksAboutModel reports whether an expression depends on a request's model or version.
func AsksAboutModel(when string) bool {
	return correction.WhenAsks(when, "models") || correction.WhenAsks(when, "versions")
}

// HasProxy reports whether requests to models pass through the gateway, or through an Envoy or LiteLLM that asks it.
func (g *Gateway) HasProxy() bool {
	return len(g.Endpoints) == 0 || slices.ContainsFunc(g.Endpoints, func(e order.Endpoint) bool { return !e.IsHook() })
}

// Applies reports whether the gateway applies at least a part of a correction to real requests or checks.
func (g *Gateway) Applies(c *correction.Correction) bool {
	if !g.CanRefuse() {
		return false
	}
	acts := func(e order.Endpoint) bool {
		hook := ChannelAt(e)
		return hook.Hook && hook.mayHaveCallersOf(c) && hook.FindCheckEffect(c).Acts() && (!hook.Precheck || g.ServesModel(c))
	}
	return g.HasProxy() && g.ServesModel(c) || slices.ContainsFunc(g.Endpoints, acts)
}

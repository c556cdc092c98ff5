package effect

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// An endpoint that cannot change or reroute a request refuses it. That enforces the correction, but an operator who
// expects a mild change causes an outage. This file finds those cases.

// toolFeatures are the features that a proxy disables by removing tools from a request.
const toolFeatures = correction.Tools | correction.FunctionTools | correction.WebSearch | correction.CodeExecution |
	correction.ComputerUse | correction.FileSearch | correction.MCP

// refusesInstead reports whether one of the gateway's endpoints refuses the requests that a proxy changes or reroutes.
func (g *Gateway) refusesInstead() bool {
	return slices.ContainsFunc(g.Endpoints, func(e order.Endpoint) bool { return e.Lacks(order.CanRewrite) || e.Lacks(order.CanReroute) })
}

// findRefusals returns the capabilities for lack of which the gateway refuses requests that a correction means to
// serve, and a clause about it that follows the gateway's name. Both are empty if it refuses no such request.
func (g *Gateway) findRefusals(c *correction.Correction) (missing []order.Capability, clause string) {
	if c.Mode == correction.Shadow || !g.CanRefuse() {
		return nil, ""
	}
	var places []string
	for _, e := range g.Endpoints {
		channel := ChannelAt(e)
		if channel.Hook || e.Lacks(order.CanRefuse) || channel.Skips(c) || channel.NoInspect && onlyMatchesInspected(c) {
			continue
		}
		var instead []string
		if change := g.describeRewrite(c); channel.NoRewrite && change != "" {
			missing = slicesx.AppendUnique(missing, order.CanRewrite)
			instead = append(instead, change)
		}
		if change := g.describeReroute(c); channel.NoReroute && change != "" {
			missing = slicesx.AppendUnique(missing, order.CanReroute)
			instead = slicesx.AppendUnique(instead, change)
		}
		if instead != nil {
			places = append(places, "at "+nameEndpoint(e)+", which cannot "+strings.Join(instead, " or "))
		}
	}
	if places != nil {
		clause = "refuses the affected requests " + strings.Join(places, ", and ")
	}
	return missing, clause
}

// onlyMatchesInspected reports whether a correction applies to no request at an endpoint that cannot inspect requests.
func onlyMatchesInspected(c *correction.Correction) bool {
	return c.Scope.Has(inspectedDims) && c.Scope.Unknown != "include" && !allowsOnly(c)
}

const servePinned = "switch to the pinned version"

// describeRewrite returns how a correction changes the requests that it serves, or "" if it changes none.
func (g *Gateway) describeRewrite(c *correction.Correction) string {
	isTool := func(name string) bool {
		feature := correction.FeatureOf(name)
		return feature == 0 || feature&toolFeatures != 0
	}
	hasOtherVersion := func(m *order.ModelNames) bool {
		for _, version := range m.Versions {
			if version != c.Params.Pin {
				return true
			}
		}
		return m.Current != c.Params.Pin
	}
	switch p := &c.Params; {
	case p.Instruct != nil:
		return "change a system prompt"
	case slices.ContainsFunc(p.ListDisabled(), isTool):
		return "remove a disabled tool from a request"
	case p.Filter != nil && p.Filter.Action == "redact":
		return "redact text"
	case p.Observed, p.Pin != "" && g.hasModel(c, hasOtherVersion):
		return servePinned
	}
	return ""
}

// describeReroute returns where a correction sends requests instead of their own provider and model, or "".
func (g *Gateway) describeReroute(c *correction.Correction) string {
	if c.Params.Pin != "" && g.hasModel(c, func(m *order.ModelNames) bool { return len(m.OwnUpstream) > 0 }) {
		return servePinned
	}
	hasFallback := func(m *order.ModelNames) bool {
		model := Model{Name: m.Name, Fallback: m.Fallback}
		fallback := model.findFallbackOf(c)
		return fallback != "" && fallback != m.Name
	}
	if c.Level() == 0 || !g.hasModel(c, hasFallback) { // No fallback creates a fine-tune.
		return ""
	}
	return "send them to a fallback model"
}

// findFallbackOf returns the name of the model to which a correction sends this model's requests, or "".
func (m *Model) findFallbackOf(c *correction.Correction) string {
	if f := c.Params.Filter; f != nil && f.Action == "reroute" {
		return m.RerouteBy(c)
	}
	return m.FallbackFor(&correction.Rule{Correction: c})
}

// hasModel reports whether one of the gateway's models in a correction's scope meets a condition. If the gateway's
// models are not known, it asks about a model without a version and a fallback.
func (g *Gateway) hasModel(c *correction.Correction, meets func(*order.ModelNames) bool) bool {
	if len(g.Models) == 0 {
		return meets(new(order.ModelNames))
	}
	for i := range g.Models {
		if m := &g.Models[i]; IncludesModel(c, m) && meets(m) {
			return true
		}
	}
	return false
}

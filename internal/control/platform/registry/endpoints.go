package registry

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// listChannels returns the channels on which a gateway enforces corrections for a model. It leaves out a precheck,
// whose requests go on to a proxy.
func (p *Point) listChannels(m *order.ModelNames) (channels []effect.Channel) {
	gateway := effect.Gateway{Observes: p.Observes, Endpoints: p.Endpoints}
	for _, e := range gateway.WorkingEndpoints() {
		isUnreachable := m.NoUpstream && e.Type == order.EndpointProxy
		if !e.Precheck && !isUnreachable && !e.Lacks(order.CanRefuse) {
			channels = append(channels, effect.ChannelAt(e))
		}
	}
	return channels
}

// CountsSpend reports whether the gateway sees the token usage of a model on any endpoint, and so needs its price.
func (p *Point) CountsSpend(model string) bool {
	var m order.ModelNames
	if at := slices.IndexFunc(p.names, func(n order.ModelNames) bool { return n.Name == model }); at >= 0 {
		m = p.names[at]
	}
	return slices.ContainsFunc(p.listChannels(&m), func(c effect.Channel) bool { return !c.NoInspect && !c.Hook })
}

// ListHookChannels returns the channels of some gateways' agent hooks.
func ListHookChannels(gateways []*Point) (hooks []effect.Channel) {
	for _, p := range gateways {
		for _, channel := range p.listChannels(new(order.ModelNames)) {
			if channel.Hook {
				hooks = slicesx.AppendUnique(hooks, channel)
			}
		}
	}
	return hooks
}

// maxCapabilityName limits the type of an endpoint and the name of a capability, in bytes.
const maxCapabilityName = 32

// areValidEndpoints reports whether a heartbeat's endpoints are small enough to store and safe to print.
func areValidEndpoints(endpoints []order.Endpoint) bool {
	isInvalid := func(name order.Capability) bool {
		return api.CheckLine("endpoints", string(name), maxCapabilityName) != nil
	}
	return len(endpoints) <= order.MaxEndpoints && !slices.ContainsFunc(endpoints, func(e order.Endpoint) bool {
		isOrgInvalid := e.Org != "" && api.CheckLine("endpoints", e.Org, correction.MaxValueBytes) != nil
		return isOrgInvalid || len(e.Capabilities) > order.MaxCapabilities || isInvalid(order.Capability(e.Type)) || slices.ContainsFunc(e.Capabilities, isInvalid)
	})
}

// readAbilities returns a heartbeat's mode and endpoints as the ledger stores them, which is not at all for a gateway
// that enforces with one full proxy. An unknown mode counts as observing, because it may not enforce either.
func readAbilities(b *order.Beat) (a entry.Abilities) {
	a.Observes = b.Mode != "" && b.Mode != order.ModeEnforce
	if !slices.EqualFunc(b.Endpoints, new(effect.Gateway).WorkingEndpoints(), order.Endpoint.Equal) {
		a.Endpoints = b.Endpoints
	}
	return a
}

package registry

import (
	"fmt"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/order"
)

// HasDescription reports whether the gateway has ever sent a heartbeat, to this control plane or to an earlier one.
func (p *Point) HasDescription() bool { return p.Name != "" }

// IsOlder reports whether the gateway last stated a lower protocol than the control plane's.
func (p *Point) IsOlder() bool { return p.lacksProtocol(order.Protocol) }

func (p *Point) lacksProtocol(protocol int) bool {
	return p.HasDescription() && p.Protocol < protocol
}

// ListOlder returns the names of the registered gateways that lack a protocol. A disconnected gateway counts, because
// it can return at any time. The caller holds mu.
func (c *Service) ListOlder(protocol int) (names []string) {
	for _, p := range c.Ordered() {
		if p.lacksProtocol(protocol) {
			names = append(names, p.Gateway)
		}
	}
	return names
}

// RequireProtocol returns an error while a registered gateway lacks the protocol that a command needs. what begins the
// error's first sentence, as in "An erasure for one organization". The caller holds mu.
func (c *Service) RequireProtocol(protocol int, what string) error {
	names := c.ListOlder(protocol)
	if len(names) == 0 {
		return nil
	}
	detail := fmt.Sprintf("%s is not possible yet, because %s.", what, problem.DescribeOlderGateways(names))
	p := api.NewProblem("upgrade_required", detail)
	p.Action = words.ListGateways.With()
	return p
}

// CheckReadable returns an error while a registered gateway could not enforce a correction. Such a gateway would
// reject the whole policy, and so miss every later stop. The caller holds mu.
func (c *Service) CheckReadable(cor *correction.Correction) error {
	required := cor.FindRequirement()
	return c.RequireProtocol(required.Protocol, required.Option)
}

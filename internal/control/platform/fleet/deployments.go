package fleet

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
)

// CheckDeploymentFailover returns an error for a failover between deployments of one model while an older gateway
// serves that model. The caller holds mu.
func (c *Service) CheckDeploymentFailover(s *state.State, cor *correction.Correction) error {
	if !c.registry.ModelNamesLocked().Catalog.MovesBetweenDeployments(cor) {
		return nil
	}
	older := c.liveNames(func(p *registry.Point) bool {
		gateway := c.Abilities(s, p)
		return gateway.IgnoresDeployments && gateway.ServesModel(cor)
	})
	if older == "" {
		return nil
	}
	return api.BadField("fallback", "Andon cannot fail over to "+cor.Fallback+", because the older version of Andon on "+older+
		" cannot fail over between deployments of one model. Upgrade first, or choose another model.")
}

// warnOfOlderHooks names the older gateways whose hooks take a failover for a stop. The caller holds mu.
func (c *Service) warnOfOlderHooks(s *state.State, failover *correction.Correction) []api.Warning {
	older := c.liveNames(func(p *registry.Point) bool {
		gateway := c.Abilities(s, p)
		return !slices.Contains(p.Features, correction.NeedsNamedEntries) && len(gateway.ListHooks(failover)) > 0
	})
	if older == "" {
		return nil
	}
	return []api.Warning{{Code: "refuses_instead", Detail: "The older version of Andon on " + older +
		" refuses this model's prompts and tool calls at its hooks during a failover. Upgrade to let them pass."}}
}

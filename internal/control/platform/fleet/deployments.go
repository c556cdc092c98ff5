package fleet

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// namesOnlyEntries reports whether a scope selects its models by the names and versions of entries. A scope that names
// a model without an entry or an unlisted fine-tune would match nothing with Scope.OnlyNamed. find returns what a name
// means.
func (n *ModelNames) namesOnlyEntries(scope correction.Scope, find func(name string) []correction.ModelName) bool {
	named := correction.Correction{Scope: scope}
	named.NameModels(find, n.aliases)
	n.nameVersions(&named)
	var versions []string
	for _, name := range named.Scope.Models {
		entry := n.Catalog[name]
		if entry == nil {
			return false
		}
		versions = slices.Concat(versions, entry.Versions, []string{entry.Version})
	}
	isUnlisted := func(version string) bool { return !slices.Contains(versions, version) }
	return len(scope.Models) > 0 && !slices.ContainsFunc(named.Scope.Versions, isUnlisted) && !effect.AsksAboutModel(named.Scope.When)
}

// CheckDeploymentFailover returns an error for a failover between deployments of one model while an older gateway
// serves that model. The caller holds mu.
func (c *Service) CheckDeploymentFailover(s *state.State, cor *correction.Correction) error {
	if !c.ModelNamesLocked().Catalog.MovesBetweenDeployments(cor) {
		return nil
	}
	older := c.liveNames(func(p *Point) bool {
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
	older := c.liveNames(func(p *Point) bool {
		gateway := c.Abilities(s, p)
		return !slices.Contains(p.Features, correction.NeedsNamedEntries) && len(gateway.ListHooks(failover)) > 0
	})
	if older == "" {
		return nil
	}
	return []api.Warning{{Code: "refuses_instead", Detail: "The older version of Andon on " + older +
		" refuses this model's prompts and tool calls at its hooks during a failover. Upgrade to let them pass."}}
}

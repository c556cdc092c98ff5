package preview

import (
	"cmp"
	"maps"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// failoverWarnings says how the current failovers change what a correction does.
func failoverWarnings(models effect.Catalog, failovers map[string]*api.Failover, cor *correction.Correction) (out []api.Warning) {
	names := func(model string) bool {
		return slices.Contains(cor.Scope.Models, model) || !cor.CoversOnlyNamedEntries() && slices.Contains(cor.Scope.Models, models.Model(model).Base)
	}
	for _, model := range slices.Sorted(maps.Keys(failovers)) {
		fallback, consequence := failovers[model].Fallback, ""
		switch {
		case names(fallback) && !names(model):
			consequence = "this correction also applies to them. Callers that it refuses get the provider's error"
		case slices.Contains(models.FallbacksOf(cor), model):
			consequence = "callers get " + fallback + " instead of this correction's fallback"
		case names(model) && !names(fallback) && cor.Params.Pin != "" && !new(models.Model(fallback)).IsDeploymentOf(new(models.Model(model))):
			consequence = "this pin affects them only if the pinned version has not failed too"
		default:
			continue
		}
		out = append(out, warn("failover", "scope.models", "Requests for %s currently fail over to %s, so %s.", model, fallback, consequence))
	}
	return out
}

// completeFailover gives a failover its model's own fallback by default. It returns an error if the failover would only
// refuse requests. The caller must not hold mu.
func (c *Service) completeFailover(cor *correction.Correction) error {
	if !cor.IsFailover() {
		return nil
	}
	if len(cor.Scope.Models) == 0 {
		return api.BadField("scope.models", "A failover needs the model whose provider is failing. Name that model.")
	}
	names, _ := c.registry.NamesForCommands()
	models := names.Catalog
	if cor.Fallback == "" {
		own, exists := models.FirstFallback(cor.Scope.Models[0], cor)
		if !exists {
			candidates := core.Read(c.Core, func(s *state.State) []string { return c.Failovers.SuggestFallbacks(s, cor.Scope.Models[0]) })
			return api.BadField("fallback", "There is no default fallback for "+words.And(cor.Scope.Models)+". Name the model to fail over to.", candidates...)
		}
		cor.Fallback = own.Name
	}
	if len(models) > 0 && len(models.FallbacksOf(cor)) == 0 {
		failing := models.Model(cor.Scope.Models[0])
		fallback, _ := models.FirstFallback(failing.Name, cor)
		advice := cmp.Or(models.SuggestEntry(failing, fallback), " Choose a model with the same API.")
		return api.BadField("fallback", "The gateways cannot send the requests for "+failing.Name+" to "+cor.Fallback+
			", because the APIs differ or their endpoints cannot reroute."+advice)
	}
	return core.Read(c.Core, func(s *state.State) error { return c.Failovers.CheckFallback(s, cor) })
}

// warnOfMissingChecks says why Andon will not test the provider of a failover. The caller must not hold mu.
func (c *Service) warnOfMissingChecks(cor *correction.Correction) (out []api.Warning) {
	if !cor.IsFailover() || cor.Mode == correction.Shadow || len(cor.Scope.Models) == 0 {
		return nil
	}
	const warning = "Andon cannot test whether the provider is back, because %s. When you think it is, restore the model in stages."
	if !cor.Scope.HasOnly(correction.DimModels) || SharedOf(cor) < 1 {
		return []api.Warning{warn("failover", "scope", warning, "this failover covers only some requests")}
	}
	c.View(func(s *state.State) {
		for _, model := range cor.Scope.Models {
			if why := c.Failovers.ExplainUntestable(s, model); why != "" {
				out = append(out, warn("failover", "scope.models", warning, why))
				return
			}
		}
	})
	return out
}

// warnOfFailingFallback warns if a correction sends requests to a model that has an outage itself. The caller must not
// hold mu.
func (c *Service) warnOfFailingFallback(cor *correction.Correction) (out []api.Warning) {
	fallbacks := c.registry.Catalog().FallbacksOf(cor)
	c.View(func(s *state.State) {
		for _, model := range fallbacks {
			if s.Outages[model].IsOpen() {
				out = append(out, warn("failover", "fallback", "The fallback model %s has an outage, so requests may fail there. Choose another fallback.", model))
			}
		}
	})
	return out
}

// warnOfOtherSellers names the seller and the region that get a correction's prompts, if these change. The caller must
// not hold mu.
func (c *Service) warnOfOtherSellers(insteads []api.Instead) (out []api.Warning) {
	names := c.registry.ModelNames()
	for _, instead := range insteads {
		seller := names.DescribeOtherSeller(instead.Model, instead.By)
		w := warn("failover", "fallback", "The prompts for %s go to %s, where %s runs.", instead.Model, seller, instead.By)
		if seller != "" && !slices.Contains(out, w) {
			out = append(out, w)
		}
	}
	return out
}

// WarnOfEarlyReturn warns of each lifted failover whose model may still fail, and of each lifted rollback whose prompt
// still arrives. The caller must not hold mu.
func (c *Service) WarnOfEarlyReturn(op *state.Operator, lifted []string) (out []api.Warning) {
	c.View(func(s *state.State) {
		for _, id := range lifted {
			r := s.Correction(id)
			if r == nil || s.HiddenFrom(op, id) {
				continue
			}
			if r.RollsBack != "" && r.Params.Instruct != nil && c.fleet.HasActedLately(s, r) {
				out = append(out, warn("restriction_dropped", "", "The prompt of change %s still arrived in the last minute. Without %s, it reaches the model again.", r.RollsBack, id))
			}
			if !r.IsFailover() {
				continue
			}
			for _, model := range r.Scope.Models {
				if c.Failovers.MayStillFail(s, model, r) {
					out = append(out, warn("failover", "", "Andon cannot confirm that %s has recovered, so its requests may fail again.", model))
				}
			}
		}
	})
	return out
}

package preview

import (
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// failoverWarnings says how the current failovers change what a correction does.
func failoverWarnings(models effect.Catalog, failovers map[string]*api.Failover, cor *correction.Correction) (out []api.Warning) {
	names := func(model string) bool {
		return slices.Contains(cor.Scope.Models, model) || slices.Contains(cor.Scope.Models, models.Model(model).Base)
	}
	for _, model := range slices.Sorted(maps.Keys(failovers)) {
		fallback, consequence := failovers[model].Fallback, ""
		switch {
		case names(fallback) && !names(model):
			consequence = "this correction also applies to them. Callers that it refuses get the provider's error"
		case slices.Contains(models.FallbacksOf(cor), model):
			consequence = "callers get " + fallback + " instead of this correction's fallback"
		case names(model) && !names(fallback) && cor.Params.Pin != "":
			consequence = "this pin affects them only if the pinned version has not failed too"
		default:
			continue
		}
		out = append(out, warn("failover", "scope.models", "Requests for %s currently fail over to %s, so %s.", model, fallback, consequence))
	}
	return out
}

// maxDescribed is how many dropped restrictions a warning describes. It gives only the IDs of the others.
const maxDescribed = 10

// warnOfDroppedRestrictions names the restrictions of a model that do not follow its requests to the fallback that a
// correction gives them. The caller must not hold mu.
func (c *Service) warnOfDroppedRestrictions(cor *correction.Correction) (out []api.Warning) {
	if !c.hasInstead(cor) {
		return nil
	}
	models := c.fleet.Catalog()
	c.View(func(s *state.State) {
		for _, dropped := range Snapshot(models, s, c.EarliestNow()).ListDropped(cor) {
			names := slices.Clone(dropped.IDs)
			for i, id := range names[:min(len(names), maxDescribed)] {
				names[i] = id + " (" + s.Describe(&s.Correction(id).Correction) + ")"
			}
			out = append(out, warn("restriction_dropped", "fallback", "Callers of %s get the fallback model %s, to which these corrections do not apply: %s. To keep them, apply them to %[2]s too, or use no fallback.",
				dropped.Model, dropped.Fallback, strings.Join(names, ", ")))
		}
	})
	return out[:min(len(out), maxInstead)]
}

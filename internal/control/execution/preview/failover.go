package preview

import (
	"maps"
	"slices"

	"andon/api"
	"andon/correction"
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
		case names(model) && !names(fallback) && !cor.Action().Refuses() && cor.Params.Filter == nil && cor.Params.Pin == "":
			consequence = "this correction does not change or count them. Add " + fallback + " to its scope"
		default:
			continue
		}
		out = append(out, warn("failover", "scope.models", "Requests for %s currently fail over to %s, so %s.", model, fallback, consequence))
	}
	return out
}

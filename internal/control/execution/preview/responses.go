package preview

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// warnOfWithheldResponses names the models whose requests a stop lets pass, but whose responses have named what it
// stops. A preview counts only requests, so it would show no effect on their callers.
func warnOfWithheldResponses(names *registry.ModelNames, sightings change.Sightings, stop *correction.Correction) []api.Warning {
	if !effect.ActsOnResponses(stop) {
		return nil
	}
	isInScope := func(model, version string) bool {
		hasModel := len(stop.Scope.Models) == 0 || slicesx.Overlap(stop.Scope.Models, []string{model, names.Catalog.Model(model).Base})
		return hasModel && (len(stop.Scope.Versions) == 0 || slices.Contains(stop.Scope.Versions, version))
	}
	var requested, responded []string
	for _, seen := range sightings {
		meant, isKnown, err := names.Find(seen.Name)
		if isKnown && err == nil && isInScope(meant.Model, meant.Version) && !isInScope(seen.Model, seen.Version) && seen.Name != seen.Requested {
			requested = slicesx.AppendUnique(requested, api.Short(seen.Model))
			responded = slicesx.AppendUnique(responded, api.Short(seen.Name))
		}
	}
	if len(requested) == 0 {
		return nil
	}
	return []api.Warning{warn("responses_withheld", "scope",
		"Requests for %s have been answered by %s. This stop withholds such responses, but the provider still bills them, and previews do not count them.",
		words.Few(requested, shownLinked), words.Few(responded, shownLinked))}
}

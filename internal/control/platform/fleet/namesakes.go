package fleet

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/words"
)

// A namesake is a listed model whose name is a snapshot or a fine-tune of another listed model. Its entry makes it a
// model of its own, so a stop of the other model does not apply to it.

// addNamesakeDoubts adds a doubt for each namesake of a stopped model that is still served. planned has the derivatives
// that have a doubt already. The caller holds mu.
func (c *Service) addNamesakeDoubts(s *state.State, found *Findings, r *state.Record, planned []unreached.Derivative) {
	if !effect.ActsOnResponses(&r.Correction) || !r.Scope.Has(correction.DimModels|correction.DimVersions) {
		return
	}
	names := c.registry.ModelNamesLocked()
	for _, m := range names.Catalog.Sorted() {
		origin, isNamesake := findOrigin(names, m.Name)
		if !isNamesake || !unreached.Covers(&r.Correction, &origin) || cmp.Or(r.Fallback, origin.Fallback) == m.Name {
			continue
		}
		isPlanned := slices.ContainsFunc(planned, func(d unreached.Derivative) bool { return d.Name == m.Name })
		if isPlanned || exemptsModel(&r.Correction, &origin) || c.findCoveringStop(s, r, m) != nil {
			continue
		}
		kind := "a snapshot"
		if origin.Tuned {
			kind = "a fine-tune"
		}
		stop, caveat := SuggestStopLike(s, r, m.Name, "")
		text := "Gateways still serve " + api.Short(m.Name) + ", which is " + kind + " of " + api.Short(origin.Name) +
			" but is listed as a model of its own. Stop it too."
		found.Add(api.DoubtDerivativeServed, words.Join(" ", text, caveat), stop)
	}
}

// findOrigin returns what a listed name would mean if it were not listed. ok is false if it would mean nothing.
func findOrigin(names *registry.ModelNames, name string) (origin effect.Model, ok bool) {
	isOtherModel := func(other string) (isListed, isDerivative bool) {
		m := names.Catalog[other]
		return m != nil && other != name, m != nil && m.Tuned
	}
	meant, ok := correction.FindModel(name, isOtherModel)
	if !ok || meant.Version == "" {
		return origin, false
	}
	origin = names.Catalog.Model(meant.Model).AtVersion(meant.Version)
	origin.Tuned = meant.Tuned
	if meant.Tuned { // A stop of a snapshot also covers the fine-tunes that were made from it.
		origin.BaseVersion, _, _ = strings.Cut(strings.TrimPrefix(meant.Version, "ft:"), ":")
	}
	return origin, true
}

// exemptsModel reports whether a correction exempts every request for a model.
func exemptsModel(c *correction.Correction, m *effect.Model) bool {
	if c.Except == nil {
		return false
	}
	var q correction.Request
	m.Describe(&q)
	return effect.Exempts(c.Except, &q)
}

package refusal

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
)

// Scope describes a correction's scope for a caller whose request uses some models. It names only those models, because
// a correction can also cover a model that the caller must not learn about.
func Scope(c *correction.Correction, requested []effect.Model) string {
	shown := *c
	shown.Scope.Models = nil
	shown.Scope.Versions = nil
	for i := range requested {
		m := &requested[i]
		names := listNames(m)
		// The caller need not know which model a fine-tune was made from, or which one is behind a covered name.
		if slicesx.Overlap(c.Scope.Models, names) || effect.CoversNameOf(c, m) {
			shown.Scope.Models = slicesx.AppendUnique(shown.Scope.Models, Printable(m.Name))
		}
		own := slicesx.Filter(c.Scope.Versions, func(version string) bool { return slices.Contains(names, version) })
		shown.Scope.Versions = slicesx.AppendUnique(shown.Scope.Versions, own...)
	}
	const targets = correction.DimModels | correction.DimVersions
	if shown.Scope.Has(targets) || !c.Scope.Has(targets) {
		return shown.PublicScope()
	}
	const unnamed = "certain models"
	if !shown.Scope.Has(correction.AllDims) {
		return unnamed
	}
	return unnamed + ", " + shown.PublicScope()
}

// listNames returns the names by which a scope can select a model.
func listNames(m *effect.Model) []string {
	names := []string{m.Name, m.Base, m.Derivative, m.Version, m.BaseVersion}
	if m.Former != nil {
		names = append(names, m.Former.Model, m.Former.Version, m.Former.BaseVersion)
	}
	return names
}

// ForeignPin replaces the detail of a pin whose version may be that of another model.
const ForeignPin = "This model is temporarily pinned to a version that cannot serve this request."

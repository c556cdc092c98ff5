package effect

import (
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Undoes reports whether a correction may let a caller reach a version that another correction keeps from them.
// If the scopes do not decide that, the answer is yes.
//
// Only a pin can undo anything: it can outrank another pin, or send requests under a name that a stop does not cover.
// Otherwise refusals add up, and a request that a pin or a fallback has moved is decided again where it arrives. Shares,
// stages and the other correction's expiry are ignored, because anyone may tighten those later.
func (c Catalog) Undoes(next, other *correction.Correction) bool {
	version := next.Params.Pin
	switch {
	case version == "", other.Params.Pin == "" && len(other.Covers) == 0, other.Params.Pin == version:
		return false
	case next.Mode == correction.Shadow, other.Mode == correction.Shadow, next.ID == other.ID:
		return false
	case !next.ExpiresAt.IsZero() && next.ExpiresAt.Before(other.StartsAt):
		return false
	case len(other.Covers) > 0:
		return c.uncovers(next, other)
	case !c.mayPinSameModel(next, other), c.AffectedBy(other).hasNoneOf(correction.DimVersions, []string{version}):
		return false
	}
	return c.mayShareCallers(next, other) && outranks(next, other)
}

// mayShareCallers reports whether two corrections can apply to the same caller, whatever their models are.
func (c Catalog) mayShareCallers(next, other *correction.Correction) bool {
	callers := *c.AffectedBy(next).onAnyModel().of
	callers.Scope.Attributes = nil // An API key can have several values of one attribute.
	return c.AffectedBy(other).onAnyModel().Overlaps(&callers)
}

// mayPinSameModel reports whether two pins can meet at one model. Pins of two deployments meet in a failover.
func (c Catalog) mayPinSameModel(next, other *correction.Correction) bool {
	if len(next.Scope.Models) == 0 || len(other.Scope.Models) == 0 {
		return true
	}
	if slicesx.Overlap(c.listPinnedNames(next), c.listPinnedNames(other)) {
		return true
	}
	// An unknown name may be a deployment whose gateways are not connected.
	isUnknown := func(name string) bool { return c[name] == nil }
	hasVersion := func(name string) bool {
		_, exists := c.Pinned(new(c.Model(name)), next.Params.Pin)
		return exists
	}
	return slices.ContainsFunc(next.Scope.Models, isUnknown) && slices.ContainsFunc(other.Scope.Models, hasVersion)
}

// listPinnedNames returns the names by which a scope can mean the models of a pin. A fine-tune follows only its own pins.
func (c Catalog) listPinnedNames(pin *correction.Correction) []string {
	names := slices.Clone(pin.Scope.Models)
	for _, m := range c {
		own := []string{m.Name, m.Base}
		if m.Former != nil && m.Former.Model != "" {
			own = append(own, m.Former.Model)
		}
		if !m.Tuned && slicesx.Overlap(own, pin.Scope.Models) {
			names = append(names, own...)
		}
	}
	return names
}

// outranks reports whether a pin decides the version of a request that also matches another pin.
func outranks(pin, other *correction.Correction) bool {
	const model = "model"
	var rules []correction.Correction
	for _, one := range []*correction.Correction{pin, other} {
		scope := correction.Scope{Models: []string{model}}
		rules = append(rules, correction.Correction{ID: one.ID, Kind: one.Kind, Params: one.Params, Scope: scope})
	}
	policy, err := correction.Compile(rules)
	return err != nil || findWinner(policy, Model{Name: model, Base: model}) == pin.ID
}

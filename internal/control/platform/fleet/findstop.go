package fleet

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/control/state"
)

// FindStop returns an enforced stop of a model for all its callers, or nil. A restoration may already let some of them
// through. It skips stops that op may not see, unless op is nil, and returns a failover only if there is no other stop.
// The caller holds mu.
func (c *Service) FindStop(s *state.State, op *state.Operator, model string) *state.Record {
	var failover *state.Record
	m := c.registry.ModelNamesLocked().Models[model]
	isModel := func(name string) bool { return name == model || name == m.Base || name == m.SameAs }
	now := c.EarliestNow()
	for _, r := range c.Unended(s) {
		if r.Kind != correction.Stop || r.Level() < 2 || !r.Status(now).Enforced() {
			continue
		}
		isOfModel := r.Scope.All || slices.ContainsFunc(r.Scope.Models, isModel)
		if r.CoversOnlyNamedEntries() {
			isOfModel = slices.Contains(r.Scope.Models, model)
		}
		if !CoversEveryCaller(r) || !isOfModel || s.HiddenFrom(op, r.ID) {
			continue
		}
		if !r.IsFailover() {
			return r
		}
		failover = cmp.Or(failover, r)
	}
	return failover
}

// CoversEveryCaller reports whether a stop is for all callers of its models. A restoration may already let some of them
// through, and a failover may exempt the dependent systems that have fallbacks of their own.
func CoversEveryCaller(r *state.Record) bool {
	whole := r.Correction
	whole.Returned = nil
	if r.IsFailover() {
		whole.Except = nil
	}
	return whole.CoversWholeModels()
}

// IsEnforcedEverywhere reports whether gateways are live, all of them have a correction, and none is in observe mode.
// The caller holds mu.
func (c *Service) IsEnforcedEverywhere(r *state.Record) bool {
	found := false
	for _, p := range c.registry.Live() {
		if p.Observes || p.Revision < r.Revision {
			return false
		}
		found = true
	}
	return found
}

package fleet

import (
	"slices"

	"andon/correction"
)

// UsesBuiltin reports whether a filter names a built-in detector that no gateway replaces by a
// classifier of its own. The caller holds mu.
func (c *Service) UsesBuiltin(f *correction.Filter) bool {
	if !f.NamesBuiltin() {
		return false
	}
	for _, p := range c.registry.Points {
		if slices.Contains(p.Detectors, f.Detector) {
			return false
		}
	}
	return true
}

package fleet

import (
	"slices"

	"andon/internal/control/state"
	"andon/plan"
)

// ObserveSurfaces returns the surfaces that gateways and valid API keys have. The caller holds mu.
func (c *Service) ObserveSurfaces(s *state.State) *plan.SurfaceUse {
	use := &plan.SurfaceUse{Gateways: map[string]string{}}
	for name, p := range c.registry.Points {
		use.Gateways[name] = ""
		if p.Knows != nil {
			use.Gateways[name] = p.Knows.Surface
		}
	}
	now := c.Cfg.Now()
	for _, surface := range s.KeyIndex.ListValues(state.KeySurface) {
		if s.KeyIndex.AnyValid(state.KeyFilter{state.KeySurface: {surface}}, now) {
			use.Keys = append(use.Keys, surface)
		}
	}
	slices.Sort(use.Keys)
	return use
}

package fleet

import (
	"maps"
	"slices"

	"andon/internal/control/state"
	"andon/plan"
)

// ObserveSurfaces returns the surfaces that gateways and valid API keys have. The caller holds mu.
func (c *Service) ObserveSurfaces(s *state.State) *plan.SurfaceUse {
	use := &plan.SurfaceUse{Gateways: map[string]string{}}
	for name, p := range c.Points {
		use.Gateways[name] = ""
		if p.Knows != nil {
			use.Gateways[name] = p.Knows.Surface
		}
	}
	now := c.Cfg.Now()
	ofKeys := map[string]bool{}
	for _, k := range s.KeyList {
		isValid := k.RevokedAt.IsZero() && (k.ExpiresAt.IsZero() || now.Before(k.ExpiresAt))
		if isValid && k.Surface != "" {
			ofKeys[k.Surface] = true
		}
	}
	use.Keys = slices.Sorted(maps.Keys(ofKeys))
	return use
}

package fleet

import (
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
)

// findLastCheck returns the last conformance check of a gateway, or nil. A gateway without a check of its own
// inherits that of the gateways it has replaced, whether they passed or failed. The caller holds mu.
func (c *Service) findLastCheck(s *state.State, p *registry.Point) *drill.Check {
	if own := s.Drills.LastCheck(p.Gateway); own != nil {
		return own
	}
	return s.Drills.LastCheck(c.hits.LastChecked[p.Group])
}

// passOnCheck leaves the conformance check of a departing gateway to its group, unless that has a newer one. p is nil
// if the gateway is not listed. The caller holds mu for writing.
func (c *Service) passOnCheck(s *state.State, p *registry.Point) {
	if p == nil || p.Group == "" {
		return
	}
	own := s.Drills.LastCheck(p.Gateway)
	inherited := s.Drills.LastCheck(c.hits.LastChecked[p.Group])
	if own == nil || inherited != nil && !own.At.After(inherited.At) {
		return
	}
	c.hits.SetLastChecked(p.Group, p.Gateway)
	c.saveHitsSoon()
}

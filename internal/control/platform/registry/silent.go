package registry

import (
	"slices"
	"time"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/order"
)

// SilentAfter is how long after the end of a gateway's lease the team gets an alert. It leaves time for a restart.
const SilentAfter = 2 * time.Minute

// RefusesWithoutLease reports whether the gateway has said that it refuses every model once its lease has run out.
// That is unknown for a gateway that has not reported to this process, and for releases that do not say it.
func (p *Point) RefusesWithoutLease() bool {
	if p.Seen.IsZero() || p.Observes || !p.Twins.IsZero() {
		return false
	}
	for _, model := range p.Models {
		refuses := func(n order.ModelNames) bool { return n.Name == model && n.OnStale == "refuse" }
		if !slices.ContainsFunc(p.names, refuses) {
			return false
		}
	}
	return len(p.Models) > 0
}

// ListDisconnected returns the sorted names of the gateways without a lease. They answer no question, but may still
// serve requests. The caller must not hold mu.
func (c *Service) ListDisconnected() (names []string) {
	c.View(func(*state.State) {
		now := c.Cfg.Now()
		for _, p := range c.ordered {
			if !now.Before(p.Lease) {
				names = append(names, p.Gateway)
			}
		}
	})
	return names
}

// FindTroubles returns a gateway's current problems with details, by GatewayBody.About. The caller holds mu.
func (c *Service) FindTroubles(s *state.State, p *Point, now time.Time) map[string]string {
	troubles := p.Troubles(now, s.Revision)
	add := func(about string) {
		if troubles == nil {
			troubles = map[string]string{}
		}
		troubles[about] = ""
	}
	if c.isSilent(s, p, now) {
		add(entry.TroubleSilent)
	}
	if c.isCrashing(s, p, now) {
		add(entry.TroubleCrashing)
	}
	return troubles
}

// isSilent reports whether a gateway has stopped reporting, and needs an operator to find out whether it still serves.
func (c *Service) isSilent(s *state.State, p *Point, now time.Time) bool {
	if p.Seen.IsZero() && s.HasTrouble(p.Gateway, entry.TroubleSilent) {
		return true // A restart of the control plane does not end the alert.
	}
	since := timex.Later(c.Started, timex.Later(p.Lease, p.Returned)) // A gateway that was refused has no lease.
	if now.Before(since.Add(SilentAfter)) || Revoked(c.Core, s, p.Gateway) {
		return false
	}
	leavesByItself := s.Join.Credentials[p.Gateway].Ephemeral() && p.RefusesWithoutLease()
	return !leavesByItself
}

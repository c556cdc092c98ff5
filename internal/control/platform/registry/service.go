// Package registry knows the gateways: which there are, what each has reported, and which models they serve. Ask puts
// a question to them. The package sends no orders and gives no verdicts, which package fleet does.
//
// What it guarantees:
//
//   - A gateway stays listed until it is removed, also if it is silent or the control plane restarts.
//   - Point.Lease never ends before the gateway's own lease does.
//   - Each gateway that a question concerns has an answer, a gap or both.
package registry

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/certs"
)

// Service is this package's part of a control plane. The state's lock guards it.
type Service struct {
	*core.Core

	// Points has the listed gateways by name. Only Add and Remove may change the map.
	Points  map[string]*Point
	ordered []*Point // the same gateways, sorted by name

	names        atomic.Pointer[ModelNames] // nil if they must be computed again
	lastNames    atomic.Pointer[ModelNames] // the last ones that gateways have reported; nil: there were none
	deliveries   Deliveries                 // nil unless ClickHouse is configured
	firstKey     string                     // the first pseudonym key that a gateway has reported
	mixedKeys    bool                       // Another one was reported too.
	noLeaseSince time.Time                  // see WatchForNoneLeft; zero while a gateway has a lease
}

// New returns a registry without gateways.
func New(c *core.Core) *Service {
	return &Service{Core: c, Points: map[string]*Point{}}
}

// Add lists a gateway, or replaces the one of the same name. The caller holds mu for writing.
func (c *Service) Add(p *Point) {
	at, isListed := c.findPosition(p.Gateway)
	if isListed {
		c.ordered[at] = p
	} else {
		c.ordered = slices.Insert(c.ordered, at, p)
	}
	c.Points[p.Gateway] = p
	c.names.Store(nil)
}

// Remove takes a gateway off the list. The caller holds mu for writing.
func (c *Service) Remove(name string) {
	at, isListed := c.findPosition(name)
	if isListed {
		c.ordered = slices.Concat(c.ordered[:at], c.ordered[at+1:])
	}
	delete(c.Points, name)
	c.names.Store(nil)
}

// findPosition returns where a gateway is in c.ordered, or where it would be.
func (c *Service) findPosition(name string) (at int, isListed bool) {
	return slices.BinarySearchFunc(c.ordered, name, func(p *Point, name string) int { return strings.Compare(p.Gateway, name) })
}

// Recall lists the gateways of the ledger after a restart. They stay listed until they reconnect or are removed. The
// caller holds mu for writing.
func (c *Service) Recall(s *state.State) {
	for _, name := range slices.Sorted(maps.Keys(s.Points)) {
		// Its lease may have been issued just before the last process ended.
		c.Add(&Point{Gateway: name, PointBody: *s.Points[name], Known: true, Lease: c.Started.Add(c.Cfg.Lease + LeaseSlack)})
		if Revoked(c.Core, s, name) {
			c.NoLeaseAfter(name, s.Join.Credentials[name].Revoked)
		}
	}
}

// NoLeaseAfter shortens the lease that a gateway is assumed to have at the start, because it got none after this time.
// It must be called before the control plane listens.
func (c *Service) NoLeaseAfter(gateway string, at time.Time) {
	p := c.Points[gateway]
	end := at.Add(c.Cfg.Lease + LeaseSlack)
	if p != nil && end.Before(p.Lease) {
		p.Lease = end
	}
}

// ListReturned lists an ephemeral gateway as stale that has presented a credential which the ledger no longer has. It
// is evidently running, so no correction may count as enforced everywhere until it has joined again.
func (c *Service) ListReturned(name string) {
	c.Update(func(s *state.State) {
		if s.Join.Credentials[name] == nil {
			c.listWithoutHeartbeat(s, name)
		}
	})
}

// ListUnreported lists a gateway as stale that has a policy, but whose heartbeats have not arrived yet.
func (c *Service) ListUnreported(name string) {
	isListed := core.Read(c.Core, func(*state.State) bool { return c.Points[name] != nil })
	if !isListed {
		c.Update(func(s *state.State) { c.listWithoutHeartbeat(s, name) })
	}
}

// listWithoutHeartbeat lists a gateway that is not listed yet. The caller holds mu for writing.
func (c *Service) listWithoutHeartbeat(s *state.State, name string) {
	if c.Points[name] != nil || len(c.Points) >= core.MaxPoints {
		return
	}
	p := &Point{Gateway: name, Known: true, Returned: c.Cfg.Now(), Err: "the gateway gets no policy updates until it reaches the message bus"}
	if s.Join.Credentials[name] == nil {
		p.Unrecorded = true
		p.Err = "the audit log has no record of this gateway, so it gets no policy updates until it has joined again. If it is gone, delete it, and otherwise check its join secret"
	}
	c.Add(p)
}

// Ordered returns the gateways by name. The caller holds mu, and does not change the result.
func (c *Service) Ordered() []*Point { return c.ordered }

// Live returns the gateways with a valid lease. The caller holds mu.
func (c *Service) Live() (live []*Point) {
	now := c.Cfg.Now()
	for _, p := range c.Points {
		if now.Before(p.Lease) {
			live = append(live, p)
		}
	}
	return live
}

// CountLive returns how many gateways have a valid lease. The caller holds no lock.
func (c *Service) CountLive() int {
	return core.Read(c.Core, func(*state.State) int { return len(c.Live()) })
}

// HaveAllReported reports whether every gateway that can report has done so since the start. The caller holds mu.
func (c *Service) HaveAllReported(s *state.State) bool {
	for _, p := range c.Points {
		if p.Seen.IsZero() && !Revoked(c.Core, s, p.Gateway) {
			return false
		}
	}
	return true
}

// Revoked reports whether a gateway's credential is revoked, so that it cannot report.
func Revoked(c *core.Core, s *state.State, gateway string) bool {
	how, _ := c.CredentialOf(s, gateway)
	return how == core.CredentialRevoked
}

// LeaseEnd returns when the holder of a credential certainly has no lease. A gateway that has just joined counts as
// having one. The caller holds mu.
func (c *Service) LeaseEnd(cr *certs.Credential) time.Time {
	if p := c.Points[cr.Gateway]; p != nil && !p.Lease.IsZero() {
		return p.Lease
	}
	return cr.Issued.Add(c.Cfg.Lease + LeaseSlack)
}

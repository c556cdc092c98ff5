package fleet

import (
	"context"

	"andon/api"
	"andon/control/state"
	"andon/correction"
)

// Probes is package probes, which stands above this one.
type Probes interface {
	// Verified returns the verdict about a correction with at most this many points; nil if it has none.
	// incident is the correction's, if the reader may see it. The caller holds mu.
	Verified(r *state.Record, incident string, most int) *api.Verified
	// Before probes corrections that are about to be loosened. The caller holds no lock.
	Before(ctx context.Context, ids ...string)
}

// listedPoints is how many points of a verdict a list of corrections has for each.
const listedPoints = 30

// Ordered returns the gateways by name. The caller holds mu, and does not change the result.
func Ordered(c *Service) []*Point { return c.ordered }

// Awaits returns why a gateway that has a correction's order does not enforce it yet; "" if it does. The caller
// holds mu.
func Awaits(c *Service, p *Point, cor *correction.Correction) string { return c.awaits(p, cor) }

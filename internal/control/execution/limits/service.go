// Package limits says how much of each limit is used, and alerts before and when one refuses. The gateways do the
// counting, and enforce limits without it.
//
// Guarantees:
//   - The use comes from the counts that gateways enforce, including those of gateways that have left.
//   - End users and addresses are only counted, and never named.
package limits

import (
	"context"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/savedcounts"
	"andon/internal/control/records/usage"
	"andon/internal/domain/limit"
	"andon/internal/ops"
)

// announceInterval is how often the limits are checked.
const announceInterval = 5 * time.Second

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	counts   *savedcounts.Service
	usage    *usage.Service

	mu       sync.Mutex // No other lock is taken while it is held.
	names    map[limit.Hash]bucketName
	refusals map[string]map[string]refusal // by correction, and then by caller
}

// New returns the service.
func New(c *core.Core, registry *registry.Service, counts *savedcounts.Service, usage *usage.Service) *Service {
	return &Service{Core: c, registry: registry, counts: counts, usage: usage,
		names: map[limit.Hash]bucketName{}, refusals: map[string]map[string]refusal{}}
}

// Module returns the package's route and job.
func (c *Service) Module() core.Module {
	run := func(ctx context.Context) { core.Every(ctx, announceInterval, c.announce) }
	return core.Module{
		Routes: []core.Route{core.Handle(ops.ListLimits, c.listLimits)},
		Jobs:   []core.Job{{Name: "alerts about limits", Run: run}},
	}
}

// Package approvals manages requests for approval and their answers, and the reviews of
// hard stops and of uses of break-glass.
package approvals

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core

	// AddBundle adds its contents to a request to send a bundle to a peer.
	AddBundle func(context.Context, *api.PendingAct) error

	correct   *correct.Service
	fleet     *fleet.Service
	registry  *registry.Service
	namedlist *namedlist.Service
	preview   *preview.Service
	retention *retention.Service
	stale     stale // used only by EndStale

	// AddDocument adds the filing that a request would finalize. It is called without locks.
	AddDocument func(v *api.PendingAct)
	// AddStageTraffic adds what the stages of a restoration can expect to its request. It is called without locks.
	AddStageTraffic func(ctx context.Context, op *state.Operator, request *state.PendingAct, v *api.PendingAct)
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, namedlist *namedlist.Service, preview *preview.Service, retention *retention.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, namedlist: namedlist, preview: preview, retention: retention}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.approvalRoutes(), c.reviewRoutes()),
		Clock:  c.AuthorityClock,
	}
}

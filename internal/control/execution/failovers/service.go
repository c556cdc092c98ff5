// Package failovers says what has become of a provider's outage, chooses the fallbacks for its models, and knows when
// a failover can end. Every recommendation about an outage comes from here.
package failovers

import (
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/ops"
)

// Service is this package's part of a control plane. Its exported fields must be set before the control plane starts,
// and are called under the state's lock.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service

	// TakeSnapshot returns what gateways enforce, for a forecast.
	TakeSnapshot func(effect.Catalog, *state.State, time.Time) *effect.Snapshot
	// FindLastStopped returns when a model with an outage was last seen stopped, or the zero time.
	FindLastStopped func(model string) time.Time
	// ReadRecoveryProgress returns how far the recovery checks of a failover are.
	ReadRecoveryProgress func(failover string) outage.Progress
	// IsRecoveryAnnounced reports whether any destination gets the alert that a provider is back.
	IsRecoveryAnnounced func(*state.State) bool
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry}
}

// Module returns the package's route.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{core.HandleBody(ops.PlanFailover, c.planFailover)}}
}

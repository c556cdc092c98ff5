// Package preview predicts the effect of a correction before it is applied: whom it would
// affect, by the records of gateways and ClickHouse, and what is probably a mistake. It changes
// nothing.
package preview

import (
	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/requeststore"
	"andon/internal/control/records/usage"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	lists    *namedlist.Service
	sessions *sessions.Service
	usage    *usage.Service
	store    *requeststore.Service
	pace     storePace
	scripts  scriptFindings

	// Failovers has the advice on outages. It must be set before the control plane starts.
	Failovers *failovers.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, lists *namedlist.Service, sessions *sessions.Service, usage *usage.Service, store *requeststore.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, lists: lists, sessions: sessions, usage: usage, store: store,
		pace: storePace{running: make(chan struct{}, maxStoreQueries)}}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: c.explainRoutes(),
		Jobs:   []core.Job{{Name: "scripts", Run: c.watchScripts}},
	}
}

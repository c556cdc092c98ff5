// Package callers manages what is known about callers of the models: their keys and
// applications, linked accounts, dependent systems, terms and background jobs.
package callers

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/usage"
	"andon/internal/lib/bus"
	"andon/internal/lib/syncx"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	preview  *preview.Service
	usage    *usage.Service
	jobs     *jobSharer

	creations   syncx.LongMutex // the queue of commands that create API keys
	revocations syncx.LongMutex // the queue of commands that revoke them

	AppealURL func() string // returns the address of the form for appeals, or ""
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, preview *preview.Service, usage *usage.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, preview: preview, usage: usage, jobs: openJobSharer(c, registry)}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(
			c.linkRoutes(),
			c.acknowledgementRoutes(),
			c.keyRoutes(),
			c.appRoutes(),
			c.jobRoutes(),
			c.policyRoutes(),
		),
		Actions: map[string]core.Action{
			"unlink":      core.TypedAction(c.doUnlink),
			"acknowledge": core.TypedAction(c.doAcknowledge),
			"app":         core.TypedAction(c.doApp),
		},
		Jobs: []core.Job{
			{Name: "shared background jobs", Run: c.jobs.run},
		},
		Bus: map[string]func(bus.Msg){
			order.SubjectWorkChanged: c.onWorks,
			order.SubjectJobs:        c.jobs.answerGateway,
			order.SubjectRevokedKeys: c.answerRevokedKeys,
			order.SubjectLinked:      c.onLinked,
			order.SubjectAcknowledge: c.onAcknowledge,
		},
	}
}

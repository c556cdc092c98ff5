// Package actuators lets operators disable and enable things that gateways cannot stop.
//
// A command only records the desired state. One job for each actuator then saves the prior state, acts and checks,
// so a restart or a new leader continues from the ledger. Observations are kept only in memory.
package actuators

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/execution/actuator/driver"
	"andon/ledger"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct  *correct.Service
	fleet    *fleet.Service
	registry *registry.Service
	targets  []*target
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service) *Service {
	service := &Service{Core: c, correct: correct, fleet: fleet, registry: registry}
	for _, s := range c.Cfg.Actuators {
		service.targets = append(service.targets, &target{Settings: s, core: c, driver: driver.New(c.Cfg.Network, &s), commanded: make(chan struct{}, 1)})
	}
	return service
}

// Module returns the package's routes and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.viewRoutes(), c.commandRoutes()),
		Actions: map[string]core.Action{doDisable: core.TypedAction(c.draftCommand), doEnable: core.TypedAction(c.draftCommand)},
		Clock:   c.draftAlerts,
		Jobs:    []core.Job{{Name: "actuators", Run: c.startTargets}},
	}
}

func (c *Service) startTargets(context.Context) {
	for _, t := range c.targets {
		c.Core.Service(actuator.Subject(t.Name), t.run)
	}
}

// Follow wakes the job of an actuator that has a new command. It never blocks.
func (c *Service) Follow(e ledger.Entry) {
	if e.Type != actuator.TypeCommanded {
		return
	}
	b, _ := api.Read[actuator.Commanded](e.Body) // The fold has checked it.
	if t, err := c.findTarget(b.Name); err == nil {
		t.wake()
	}
}

func (c *Service) draftAlerts(s *state.State, now time.Time) []core.Draft {
	return append(c.draftOverdue(s, now), c.draftInterruptions(s, now)...)
}

// draftOverdue runs apart from the jobs, so that a target that hangs does not delay its own alert.
func (c *Service) draftOverdue(s *state.State, now time.Time) (drafts []core.Draft) {
	for _, t := range c.targets {
		if r := s.Actuators.Records[t.Name]; r.Enforced() && !r.Pending.IsZero() && !r.Overdue && now.Sub(r.Pending) > t.Timeout {
			drafts = append(drafts, core.Draft{Kind: actuator.TypeOverdue, Body: r.Report(r.Desired)})
		}
	}
	return drafts
}

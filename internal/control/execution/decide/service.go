// Package decide manages decisions about incidents: their options, what each would do,
// criteria for lifting, and the default that applies when the time is over.
package decide

import (
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/runs"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct  *correct.Service
	fleet    *fleet.Service
	registry *registry.Service
	preview  *preview.Service
	runs     *runs.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, preview *preview.Service, runs *runs.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, preview: preview, runs: runs}
}

// Module returns the package's routes and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.openRoutes(), c.viewRoutes(), c.choiceRoutes(), c.runDecisionRoutes()),
		Actions: map[string]core.Action{casework.DoesDecide: c.doDecide},
		Clock:   casework.DecisionsOfClosed,
		Current: map[string]core.Current{casework.DoesDecide: c.decideNow},
	}
}

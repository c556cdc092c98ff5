// Package reports stores what the public form receives, and shows it to operators.
//
// A report and its signal are one transaction. The signal contains nothing that the reporter wrote,
// and its severity is always one that wakes no operator. Reports are refused while too many wait
// for triage or the disk is nearly full, so they cannot take the space that commands need.
package reports

import (
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/registry"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	inbox    *casework.Inbox
}

// New returns the service.
func New(c *core.Core, registry *registry.Service, inbox *casework.Inbox) *Service {
	return &Service{Core: c, registry: registry, inbox: inbox}
}

// Module returns the package's routes. The form has an address of its own, and is not among them.
func (c *Service) Module() core.Module {
	return core.Module{Routes: c.reportRoutes()}
}

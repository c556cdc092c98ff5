// Package probes sends probes through the gateways.
package probes

import (
	"net/http"
	"sync"

	"andon/control/core"
	"andon/control/fleet"
)

// atOnce is how many checks run at one gateway at the same time.
const atOnce = 4

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	client    *http.Client
	settings  core.Probes
	unreached sync.Map // gateway → unreached
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service) *Service {
	s := &Service{Core: c, fleet: fleet}
	s.client = s.newClient()
	return s
}

// Package audit lets others verify the ledger: it serves its tiles and checkpoints, has
// gateways and external witnesses cosign them, and raises an alarm if two of them were
// shown different histories.
package audit

import (
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/witness"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	Seen    witnesses         // has its own lock
	Outside []*witness.Client // each is used by one goroutine
	pace    time.Duration     // between two submissions to a witness

	verification verification
}

// New returns the service.
func New(c *core.Core) *Service {
	return &Service{Core: c, pace: submitPace, verification: verification{asked: make(chan struct{}, 1)}}
}

// Module returns the package's routes, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.witnessRoutes(), c.entryRoutes(), c.verificationRoutes()),
		Bus: map[string]func(bus.Msg){
			order.SubjectConsistency: c.onConsistency,
		},
		Jobs: []core.Job{{Name: "witnesses of the ledger", Run: c.keepWitnesses}, {Name: "verification of the ledger", Run: c.verifyWhenAsked},
			{Name: "daily check of the ledger", Run: c.scrubDaily}},
	}
}

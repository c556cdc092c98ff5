// Package peers exchanges signed warnings with the peers in the plan.
//
// Nothing leaves before it is approved, and a received bundle restricts nothing unless an operator applies its advice.
// Bundles are verified, parsed, signed and stored outside the command lock, and the ledger gets only small headers.
package peers

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/syncx"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct *correct.Service
	inbox   *casework.Inbox
	client  *http.Client
	outbox  atomic.Pointer[delivery.Outbox] // nil until a bundle is queued or a failure is read

	uploads   chan struct{}   // has an element for each request to the inbox
	receiving syncx.LongMutex // held while an envelope is verified and stored, so that a flood takes one core

	opening sync.Mutex // guards storage, and the opening of the outbox
	storage *storage
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, inbox *casework.Inbox) *Service {
	return &Service{Core: c, correct: correct, inbox: inbox, uploads: make(chan struct{}, maxUploads),
		client: egress.Policy{Private: c.Cfg.Notices.Private, Network: c.Cfg.Network}.Client(channel.Timeout)}
}

// Module returns the package's routes and jobs. The inbox has another listener, and is not among them.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.readRoutes(), c.sendRoutes(), c.receiveRoutes()),
		Actions: map[string]core.Action{advisory.Act: core.TypedAction(draftSending)},
		Jobs: []core.Job{
			{Name: "delivery of bundles", Run: c.runDeliveries},
			{Name: "removal of unused bundles", Run: func(ctx context.Context) { core.Every(ctx, time.Hour, c.sweepFiles) }},
		},
	}
}

// logFault logs a fault of background work, unless it was logged lately.
func (c *Service) logFault(text string, err error) {
	if err != nil && c.Lifetime.Err() == nil && c.Complaints.First(text) {
		c.Log.Warn(text, "error", err)
	}
}

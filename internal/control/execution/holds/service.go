// Package holds lets operators decide on the requests that filters hold at gateways.
//
// It guarantees the following:
//
//   - Only an operator who can read a held request can allow it, and the first decision counts.
//   - A decision is in the ledger before it is sent. The leader repeats it until the gateway confirms it, or until
//     the hold has certainly ended.
//   - Every hold that had an alert or a decision gets an entry that says how it ended.
//   - The content of a held request is only in memory, and only while the request waits.
//   - A paused session is in the ledger. Only an operator's decision or the recorded end of its filter ends the pause, and
//     only operators who may decide see its steps. The ledger records such a read before it is answered.
package holds

import (
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core

	// CreateStop applies a stop in an operator's name, together with the entry that with drafts for the stop's ID.
	CreateStop func(ctx context.Context, op *state.Operator, stop correction.Correction, with func(*state.State, string) (core.Draft, error)) error
	// Reach sets the sessions that a correction reaches. It may be nil.
	Reach func(*correction.Correction)

	steps    pauseSteps
	audited  auditedReads
	registry *registry.Service
	reports  *reports
	wake     chan struct{} // starts the next round early
	since    time.Time     // from when this control plane can have received reports
}

// New returns the service.
func New(c *core.Core, registry *registry.Service) *Service {
	return &Service{Core: c, registry: registry, reports: newReports(), wake: make(chan struct{}, 1), since: c.Cfg.Now()}
}

// Module returns the package's routes, message handler and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.statusRoutes(), c.decisionRoutes()),
		Bus:    map[string]func(bus.Msg){order.SubjectHold: c.onReport, order.SubjectPauses: c.onPauseSync},
		Jobs:   []core.Job{{Name: "confirming decisions on held requests", Run: c.followHolds}},
	}
}

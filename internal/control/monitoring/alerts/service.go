// Package alerts sends alerts about ledger entries to webhooks, chats and pagers, and warns of gaps in the on-call
// rosters.
//
// A webhook gets every alert of the ledger, at least once and in order. A chat or a pager gets only the ledger's news,
// such as an approval request or a missed deadline. It learns of cases and incidents from their state alone: it
// remembers what it has been told (open.go), and a sweep queues a check of whatever differs (reconcile.go). The files
// chat.go, pager.go and incident.go then choose the message.
//
// Each destination goes at its own pace, so one that is down delays no other and no command. A destination's URL and
// secret enter no ledger entry, log or response.
package alerts

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/slackapp"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/syncx"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	registry  *registry.Service
	operators *operators.Service
	rosters   rosterWatch

	slackConnections slackapp.Connections

	cursors      *cursors
	health       *healthFile
	destinations atomic.Pointer[[]*destination] // replaced, never changed

	changing    syncx.LongMutex // held while destinations are added or removed; guards the fields below
	configured  []controlconfig.AlertEndpoint
	stored      []controlconfig.AlertEndpoint
	delivering  context.Context // nil until the control plane starts
	lastAddedID string          // of the destination that was added last since the start

	clicking syncx.LongMutex // held while a click is carried out, so that the next one sees its result

	// API serves the requests that clicks in Slack make. It is set before the control plane starts.
	API http.Handler

	// SummarizeCase returns what all outputs say about a case. It is set before the control plane starts, and called
	// without locks.
	SummarizeCase func(id string) (triage.Summary, bool)

	// AwaitTriggers waits until the triggers have counted the signals so far, or until the context ends. It is set
	// before the control plane starts, and called without locks.
	AwaitTriggers func(context.Context)

	// ListUnreachable returns the plan's contacts without a working channel. It is set before the control plane
	// starts, and called without locks.
	ListUnreachable func() []string

	reminded time.Time // when Remind last looked; used only by it
	reviewed time.Time // when it last found nothing due, after-action reviews included

	// Failovers has the advice on outages. It must be set before the control plane starts.
	Failovers *failovers.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, operators *operators.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, operators: operators}
}

// Module returns the package's routes, clock and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.endpointRoutes(), c.slackLinkRoutes(), c.rosterRoutes(), c.shiftRoutes()),
		Clock:  c.alertClock,
		Jobs:   []core.Job{{Name: "alerts", Run: c.deliverAll}, {Name: "alerts about failing fallbacks", Run: c.watchFallbacks}},
	}
}

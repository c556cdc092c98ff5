// Package casework manages signals, triage cases, incidents with their files and timelines,
// and concerns, which anyone can raise anonymously. Operators see the incidents that their
// roles and the markings allow.
package casework

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/blob"
	"andon/internal/lib/syncx"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	registry  *registry.Service
	operators *operators.Service
	concerns  concernLimiter
	open      core.Derived[[]int] // see places
	Inbox     *Inbox
	Files     *blob.Store     // attachments of incidents; nil: disabled
	Filing    syncx.LongMutex // held while an attachment is added or deleted; taken before Command

	// Sessions describes the agents that cases are about. It has to be set before the routes are served.
	Sessions *sessions.Service

	// DescribeEvidence says what an operator can read about a case. It has to be set before the routes are served.
	DescribeEvidence func(op *state.Operator, caseID string) *api.CaseEvidence

	// AuthorizeDownload refuses the file with a digest if it needs more than access to its incident. It is called without locks.
	AuthorizeDownload func(cl *core.Call, incidentID, digest string) error

	// AddSteps has the functions with which other services add their steps to an incident. They are called without locks.
	AddSteps []func(*core.Call, *api.Incident)

	// Containments measures cases and incidents. It has to be set before the routes are served.
	Containments Containments

	// AwaitDrafts waits briefly for the notices that earlier commands have caused. It is called without locks.
	AwaitDrafts func(context.Context)

	// Rises has to be set before the routes are served.
	Rises Rises

	// Failovers has the advice on outages. It must be set before the control plane starts.
	Failovers *failovers.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, operators *operators.Service, signals *signallog.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, operators: operators, Inbox: newInbox(c, fleet, registry, signals.Store)}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{
		Jobs: []core.Job{
			{Name: "counts of signals", Run: func(ctx context.Context) { c.Inbox.keepCounts(ctx) }},
			{Name: "problems of cases", Run: c.watchProblems},
		},
		Routes: slices.Concat(
			c.reporterRoutes(),
			c.concernRoutes(),
			c.sendingRoutes(),
			c.signalRoutes(),
			c.queueRoutes(),
			c.caseRoutes(),
			c.taskRoutes(),
			c.incidentRoutes(),
			c.incidentListRoutes(),
			c.logRoutes(),
			c.timelineRoutes(),
			c.redactionRoutes(),
			c.stepRoutes(),
			c.attachmentRoutes(),
		),
	}
}

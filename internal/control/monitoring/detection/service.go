// Package detection reports unusual usage, rises in declined responses, outages and Andon's own refusals, and opens the
// default cases for the signals of Andon's built-in checks.
//
// Its jobs follow the signal log, and continue after a restart or a failover without reporting anything twice. None
// opens an incident or restricts a request. During a failover, it also tests whether the provider is back.
package detection

import (
	"context"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/execution/limits"
	"andon/internal/control/execution/probes"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/monitoring/triggers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/store"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	sessions *sessions.Service
	signals  *signallog.Service
	triggers *triggers.Service
	inbox    *casework.Inbox
	files    store.Store
	started  time.Time

	results sums.Sums // The job for outages adds to them.

	// The jobs store copies here, so that readers wait for no lock.
	lastStopped   atomic.Pointer[map[string]time.Time]
	shownProgress atomic.Pointer[map[string]outage.Progress]

	// CheckModel sends a recovery check. It comes from package probes.
	CheckModel func(context.Context, probes.ModelCheck) (probes.ModelReply, error)

	// BlameChange reports a rise as that of a change, if one is its likely cause. It comes from package changes.
	BlameChange func(regression.KeyRise) (regression.Cause, error)

	// ListProblems returns the rises of marks. It comes from package ratings.
	ListProblems func() []quality.Problem

	// Limits is told about refusals. It must be set before the control plane starts.
	Limits *limits.Service

	// Failovers has the advice on outages. It must be set before the control plane starts.
	Failovers *failovers.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, sessions *sessions.Service, signals *signallog.Service, triggers *triggers.Service, inbox *casework.Inbox) *Service {
	s := &Service{Core: c, fleet: fleet, registry: registry, sessions: sessions, signals: signals, triggers: triggers, inbox: inbox, files: new(store.Memory), started: c.Cfg.Now()}
	if c.Cfg.Store != nil {
		s.files = store.Sub(c.Cfg.Store, signallog.Folder)
	}
	return s
}

// Results returns the sums of what callers got.
func (c *Service) Results() *sums.Sums { return &c.results }

// FindLastStopped returns when a model with an outage was last seen stopped, or the zero time.
func (c *Service) FindLastStopped(model string) time.Time {
	if byModel := c.lastStopped.Load(); byModel != nil {
		return (*byModel)[model]
	}
	return time.Time{}
}

// ReadRecoveryProgress returns how far the recovery checks of a failover are.
func (c *Service) ReadRecoveryProgress(failover string) outage.Progress {
	if byFailover := c.shownProgress.Load(); byFailover != nil {
		return (*byFailover)[failover]
	}
	return outage.Progress{}
}

// Module returns the package's jobs.
func (c *Service) Module() core.Module {
	return core.Module{Jobs: []core.Job{
		c.newJob("unusual usage", "usage cannot be checked or its baselines cannot be stored; retrying", (&usageJob{Service: c}).checkUsage),
		c.newJob("declined responses", "declined responses cannot be checked or their rates cannot be stored; retrying", (&declineJob{Service: c}).checkDeclines),
		c.newJob("default cases", "cases cannot be opened for the built-in checks; retrying", (&caseJob{Service: c}).openCases),
		c.newJob("outages", "outages of models cannot be checked or recorded; retrying", (&outageJob{Service: c}).checkOutages),
		c.newJob("refusals", "Andon's own refusals cannot be checked or recorded; retrying", (&refusalJob{Service: c}).checkRefusals),
		{Name: "recovery checks", Run: c.runRecoveryChecks},
	}}
}

func (c *Service) newJob(name, failure string, round func(context.Context) error) core.Job {
	return core.Job{Name: name, Run: func(ctx context.Context) {
		core.Every(ctx, time.Second, func(ctx context.Context) {
			if c.signals.Last() == 0 { // The log is empty, or has not been read yet.
				return
			}
			err := round(ctx)
			if ctx.Err() == nil {
				c.NoteFault(failure, err)
			}
		})
	}}
}

// readSignals passes the stored records after a position to take, and moves the position past those that it accepts.
func (c *Service) readSignals(ctx context.Context, position *uint64, take func([]signallog.Record) error) error {
	last := c.signals.Last()
	*position = min(*position, last)
	log := c.signals.FollowAfter(*position)
	for *position < last && ctx.Err() == nil {
		records, err := c.inbox.ReadNext(ctx, log)
		if err != nil && !store.IsUnavailable(err) {
			continue // The file is lost, and the follower goes on behind it.
		}
		if len(records) == 0 {
			return err
		}
		if err := take(records); err != nil {
			return err
		}
		*position = records[len(records)-1].N
	}
	return ctx.Err()
}

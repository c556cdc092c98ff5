// Package usage knows who has used which model, and at what cost: by hour for two days, and by day after that. It adds up the signals
// traffic.calls from the signal log in the table of package usagetable.
//
// Guarantees:
//   - An answer does not depend on which gateway served a request, or on whether that gateway still exists. It names
//     each period for which a gateway's totals are missing.
//   - A signal counts once, because the position in the signal log is saved together with the rows.
//   - The table has no end users and no text, so the erasure of a user need not change it.
//   - The table is read and written without a lock of the state or a connection of the ledger.
package usage

import (
	"context"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/internal/lib/usagetable"
	"andon/internal/ops"
)

const (
	keptFor        = 397 * 24 * time.Hour // 13 months, unless the plan has a rule for requests
	hourlyFor      = 48 * time.Hour
	updateInterval = 10 * time.Second
	tidyInterval   = 10 * time.Minute
	faultAfter     = 3 // failed updates in a row; a restart of the database causes fewer
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	signals  *signallog.Service
	table    *usagetable.Table
	fleet    *fleet.Service

	isNew        bool      // No gateway had connected before this start.
	lastRecorded time.Time // when the ledger or the signal log was last written before this start
	startedAt    time.Time

	latest latestNames
	served servedCache

	moving sync.RWMutex // Readers hold it, so that no row moves from its hour to its day meanwhile.

	writing  sync.Mutex // It guards the fields below, and is taken after moving and before the state's lock.
	saved    usagetable.Progress
	progress progress
	follower *signallog.Follower // nil if the progress has to be read from the table
}

// New returns the service. It does not touch the table yet, so a damaged one cannot prevent a start.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, signals *signallog.Service) *Service {
	s := &Service{Core: c, fleet: fleet, registry: registry, signals: signals, table: c.Cfg.Usage}
	if s.table == nil {
		s.table = usagetable.OpenFile("")
	}
	return s
}

// NoteStart notes what the installation was like before this start. Call it once the ledger is read.
func (c *Service) NoteStart() {
	c.startedAt = c.Cfg.Now()
	c.View(func(s *state.State) {
		c.isNew = len(s.Points) == 0 && paged.Len(&s.Fleet.Departures) == 0
		c.lastRecorded = s.Last
	})
	for _, tally := range c.signals.Tallies(c.lastRecorded) {
		c.lastRecorded = timex.Later(c.lastRecorded, tally.LastAt)
	}
}

// Module returns the package's route and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{core.Handle(ops.GetCustomerUsage, c.getCustomerUsage)},
		Jobs:   []core.Job{{Name: "usage table", Run: c.run}},
	}
}

// Close closes the table, after the control plane has stopped.
func (c *Service) Close() error { return c.table.Close() }

// run keeps the table up to date, and within its retention period.
func (c *Service) run(ctx context.Context) {
	var tidied time.Time
	failures := 0
	update := func(ctx context.Context) {
		_, err := c.catchUp(ctx)
		if err == nil && time.Since(tidied) >= tidyInterval {
			err = c.tidy(ctx)
			if err == nil {
				tidied = time.Now()
			}
		}
		failures++
		if err == nil {
			failures = 0
		}
		if ctx.Err() == nil && (err == nil || failures >= faultAfter) {
			c.NoteFault("the usage table cannot be updated, so Andon may not know which customers have used a model", err)
		}
	}
	update(ctx)
	core.Every(ctx, updateInterval, update)
}

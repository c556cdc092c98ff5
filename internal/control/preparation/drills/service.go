// Package drills runs and records drills. The control plane is the client of a halt drill: its
// streams are probes, and its orders take the same way through ledger, bus and gateway as those of
// operators. It also gives the injects of tabletop exercises, starts the halt drills that the plan
// schedules, and reminds the owners of the others.
//
// A halt drill restricts no real caller, does not start during a SEV-1 or SEV-2, and ends as soon as an
// operator or a trigger applies a correction. After a crash it is recorded as aborted, which removes its
// correction. An exercise goes on after a restart.
//
// A conformance check runs on the operator's machine, and this package applies its stop and records its
// level. A check that sends no result in time is aborted, which removes its stop and changes no level.
package drills

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/probes"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/syncx"
	"andon/internal/lib/timex"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	probes   *probes.Service
	preview  *preview.Service
	inbox    *casework.Inbox

	haltMu syncx.LongMutex // guards halt; taken before Command
	halt   *haltRun        // the halt drill that this process runs, or nil

	exerciseMu syncx.LongMutex // held while an exercise advances; taken before Command
	scoring    scoring

	schedule scheduler // used only by the job
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, probes *probes.Service, preview *preview.Service, inbox *casework.Inbox) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, probes: probes, preview: preview, inbox: inbox}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.drillRoutes(), c.conformanceRoutes()),
		Jobs:   []core.Job{{Name: "drills", Run: c.run}},
	}
}

const (
	pace = 250 * time.Millisecond // of the job; injects and scores are late by at most this
	rest = 10 * time.Second       // after the ledger has refused an entry
)

// run does what is due by time.
func (c *Service) run(ctx context.Context) {
	for wait := pace; timex.Sleep(ctx, wait) == nil; {
		wait = pace
		for _, step := range []func(context.Context) error{c.abortOrphan, c.abortAbandonedCheck, c.advance, c.followSchedule} {
			if err := step(context.WithoutCancel(ctx)); err != nil {
				c.Log.Warn("cannot write a drill's progress to the audit log; retrying", "error", err)
				wait = rest
			}
		}
	}
}

func refused(detail, hint string) error {
	p := api.NewProblem("drill_refused", detail)
	p.Hint = hint
	return p
}

// mayStart returns why a kind of drill cannot start now; nil if it can.
func mayStart(s *state.State, what string) error {
	if d := s.Drills.FindObstacle(what); d != nil {
		return refused("A "+d.What+" drill ("+d.ID+") is already running.", "Wait for that drill to finish, or end it: andon plan drills end "+d.ID)
	}
	if s.HasSevereIncident() {
		return refused("Drills cannot start while a SEV-1 or SEV-2 incident is open.", "Run the drill after the incident is resolved. To see open incidents, run: andon incidents list")
	}
	return nil
}

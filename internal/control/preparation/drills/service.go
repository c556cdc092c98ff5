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
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/probes"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/timex"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	probes  *probes.Service
	preview *preview.Service
	inbox   *casework.Inbox
	traffic *traffic.Service

	haltMu sync.Mutex // guards halt; taken before Command
	halt   *haltRun   // the halt drill that this process runs, or nil

	exerciseMu sync.Mutex // held while an exercise advances; taken before Command
	scoring    scoring

	schedule scheduler // used only by the job
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, probes *probes.Service, preview *preview.Service, inbox *casework.Inbox, traffic *traffic.Service) *Service {
	return &Service{Core: c, fleet: fleet, probes: probes, preview: preview, inbox: inbox, traffic: traffic}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/drills", "drill.start", c.postDrill).
				Doc("startDrill", "Start a halt drill or a tabletop exercise", "The drill runs in the background on the control plane. Poll the drill until its state is no longer running.").
				Gives(201, api.Drill{}, "The drill that was started"),
			core.PostBody("/api/v1/drills/results", "drill.record", c.postResult).For("drill.start").
				Doc("recordDrill", "Record the result of a backup, restore, machine or fallback drill").Gives(201, api.Drill{}),
			core.Post("/api/v1/drills/{id}/end", "drill.end", c.postEnd).For("drill.start").
				Doc("endDrill", "End a drill now", "Ending a tabletop exercise scores it. Ending a halt drill or a conformance check aborts it.").In("id", "ID of the drill").Gives(200, api.Drill{}),
			core.PostBody("/api/v1/conformance-checks", "drill.check", c.postCheck).For("drill.start").
				Doc("startConformanceCheck", "Start a conformance check and stop the model andon-check", "The check is recorded as a drill. It is aborted unless you send its result within 30 seconds.").
				Gives(201, api.ConformanceRun{}, "Gateways enforce the stop"),
			core.Post("/api/v1/conformance-checks/{id}/lift", "drill.check_lift", c.postCheckLift).For("drill.start").
				Doc("liftConformanceStop", "Lift the stop of a conformance check").In("id", "ID of the drill").Gives(200, api.Drill{}),
			core.PostBody("/api/v1/conformance-checks/{id}/result", "drill.check_result", c.postCheckResult).For("drill.start").
				Doc("recordConformanceCheck", "Record the result of a conformance check", "The level applies to each gateway that recorded a request during the check's stop.").
				In("id", "ID of the drill").Gives(200, api.ConformanceResult{}),
			core.Get("/api/v1/drills", "drill.read", c.getDrills).
				Doc("listDrills", "List drills, newest first, and when the next ones are due").Query("what", "return only drills of this kind", drill.Listed...).
				Query("after", "drill ID to continue after, from the next field of the previous page").Number("limit", "page size; default 50", 1, 500).Gives(200, api.DrillList{}),
			core.Get("/api/v1/drills/{id}", "drill.read", c.getDrill).
				Doc("getDrill", "Get a drill, compared with the previous one").In("id", "ID of the drill").Gives(200, api.Drill{}),
		},
		Jobs: []core.Job{{Name: "drills", Run: c.run}},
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

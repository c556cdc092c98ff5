// Package restorations gives access back in stages. It takes the commands of operators, collects what gates
// read, and writes the entries that package recovery/watch finds due.
//
// The stages are agreed to once, as a whole, by the rules for a lift. After that they open by themselves, and a
// breach closes them without asking anyone. No stage opens or passes while an eval of the incident has not passed
// or a criterion for lifting is not met, unless an approved override covers it. A correction does not expire
// while it is being restored. After a restore from a backup every stage closes, since the lost entries may have had a
// breach.
package restorations

import (
	"crypto/rand"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/approvals"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/watch"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	correct   *correct.Service
	signals   *signallog.Service
	approvals *approvals.Service
	seedSalt  string // keeps callers from working out who will be drawn; see seedFor

	// Eval says whether a regression case passes: yes, no or unknown, and why. It is called with the core's lock.
	Eval func(incident, name string, lifts []string) (holds, why string)

	// Current returns a signal of the ledger with the repetitions that only the signal log has.
	Current func(*incident.Signal) *incident.Signal

	mu      sync.Mutex              // guards the following; taken after the core's lock
	watches map[string]*watch.Watch // by restoration
	counted map[string]*counted     // by restoration
	beats   map[sender]time.Time    // only of senders whom a plan has named

	counters map[string]*counter // by restoration; used only by the job
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, correct *correct.Service, signals *signallog.Service, approvals *approvals.Service) *Service {
	return &Service{Core: c, fleet: fleet, correct: correct, signals: signals, approvals: approvals, seedSalt: rand.Text(),
		watches: map[string]*watch.Watch{}, counted: map[string]*counted{}, beats: map[sender]time.Time{}, counters: map[string]*counter{}}
}

// Module returns the package's routes, its action and its jobs.
func (c *Service) Module() core.Module {
	const (
		one   = "/api/v1/restorations/{id}"
		id    = "of the restoration"
		glass = "true: use break-glass, without the required approvals. It raises an alarm, is reviewed, and needs a step-up"
		waits = "It needs approval first, which is in approval"
	)
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/restorations", "restoration.start", c.postStart).
				Doc("startRestoration", "Give access back in stages", "All stages are approved at once, by the rules for a lift. Then they open by themselves, and the corrections are lifted after the last.").
				Flag("break_glass", glass).Gives(201, api.Restoration{}).Gives(200, api.Restoration{}, "With preview: what it would be").Gives(202, api.Restoration{}, waits),
			core.Get("/api/v1/restorations", "restoration.read", c.getAll).
				Doc("listRestorations", "List restorations, newest first").Flag("open", "true: only those that have not ended").
				Query("after", "continue after this id, which is next in the previous answer").Number("limit", "page size; default 50", 1, 500).Gives(200, api.RestorationList{}),
			core.Get(one, "restoration.read", c.getOne).
				Doc("getRestoration", "Get a restoration, with what each gate knows now").In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/pause", "restoration.pause", c.postPause).
				Doc("pauseRestoration", "Open no further stage", "The open stages stay open, and a breach still closes them.").In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/resume", "restoration.resume", c.postResume).
				Doc("resumeRestoration", "Let a paused or tightened restoration go on", "After a tightening, and with other stages, it needs approval as at the start.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/advance", "restoration.advance", c.postAdvance).
				Doc("advanceRestoration", "Open the next stage without waiting for the gates", "It needs approval as at the start. After the last stage it lifts the corrections.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/override", "restoration.override", c.postOverride).
				Doc("overrideRestoration", "Continue despite the evals and criteria that hold a restoration now", "It needs approval as at the start, and does not cover anything that becomes unmet later.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/tighten", "restoration.tighten", c.postTighten).
				Doc("tightenRestoration", "Close the widest stage, or several", "It needs no approval, and ends the running calls of their callers as the corrections would.").
				In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/abort", "restoration.abort", c.postAbort).
				Doc("abortRestoration", "Close every stage and end the restoration").In("id", id).Gives(200, api.Restoration{}),
			core.Post("/api/v1/signals/beats/{type}", "signal.beat", c.postBeat).For("signal.send").
				Doc("sendBeat", "Say that the source of a type of signal works, and has nothing to report", "Gates of restorations take a count of zero as known only if they have heard from its source. Only operators whom the plan names under signal_senders can send a beat.").
				In("type", "of the signals").Gives(204, nil, "It is noted until the control plane restarts"),
		},
		Actions: map[string]core.Action{core.DoesRestoration: core.TypedAction(c.doAgreed)},
		Jobs:    []core.Job{{Name: "restorations", Run: c.run}, {Name: "baselines of restorations", Run: c.keepBaselines}},
	}
}

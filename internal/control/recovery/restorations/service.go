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
	s := &Service{Core: c, fleet: fleet, correct: correct, signals: signals, approvals: approvals, seedSalt: rand.Text(),
		watches: map[string]*watch.Watch{}, counted: map[string]*counted{}, beats: map[sender]time.Time{}, counters: map[string]*counter{}}
	fleet.ReadStages = s.readStages
	return s
}

// Module returns the package's routes, its action and its jobs.
func (c *Service) Module() core.Module {
	const (
		one   = "/api/v1/restorations/{id}"
		id    = "ID of the restoration"
		glass = "if true, skip the required approvals (break-glass); this needs step-up authentication, sends an alert and is reviewed afterward"
		waits = "The change is waiting for approval; the \"approval\" field has the request"
	)
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/restorations", "restoration.start", c.postStart).
				Doc("startRestoration", "Start lifting corrections in stages", "A restoration needs the same approvals as a lift, once for all stages. The stages then open automatically, and the corrections are lifted after the last one passes.").
				Flag("break_glass", glass).Gives(201, api.Restoration{}).Gives(200, api.Restoration{}, "A preview of the restoration; nothing has changed").Gives(202, api.Restoration{}, waits),
			core.Get("/api/v1/restorations", "restoration.read", c.getAll).
				Doc("listRestorations", "List restorations, newest first").Flag("open", "if true, list only restorations that have not ended").
				Query("incident", "list only the restorations of this incident").
				Query("after", "the \"next\" value from the previous page").Number("limit", "page size; default 50", 1, 500).Gives(200, api.RestorationList{}),
			core.Get(one, "restoration.read", c.getOne).
				Doc("getRestoration", "Get a restoration and the current state of its gates").In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/pause", "restoration.pause", c.postPause).
				Doc("pauseRestoration", "Stop a restoration from opening more stages", "Open stages stay open, and Andon still closes them if their breach condition becomes true.").In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/resume", "restoration.resume", c.postResume).
				Doc("resumeRestoration", "Resume a paused or tightened restoration", "Resuming needs new approval if the restoration was tightened, or if you change its stages.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/advance", "restoration.advance", c.postAdvance).
				Doc("advanceRestoration", "Open the next stage without waiting for the gates", "Advancing needs the same approvals as a lift. Advancing past the last stage lifts the corrections.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/override", "restoration.override", c.postOverride).
				Doc("overrideRestoration", "Continue a restoration despite failing evals or unmet criteria", "An override needs the same approvals as a lift. It does not cover evals or criteria that fail later.").
				In("id", id).Flag("break_glass", glass).Gives(200, api.Restoration{}).Gives(202, api.Restoration{}, waits),
			core.PostBody(one+"/tighten", "restoration.tighten", c.postTighten).
				Doc("tightenRestoration", "Close the latest stages of a restoration and restrict their callers again", "Tightening needs no approval. Running requests from the affected callers end as they would under the original corrections.").
				In("id", id).Gives(200, api.Restoration{}),
			core.PostBody(one+"/abort", "restoration.abort", c.postAbort).
				Doc("abortRestoration", "Close every stage and end the restoration").In("id", id).Gives(200, api.Restoration{}),
			core.Post("/api/v1/signals/beats/{type}", "signal.beat", c.postBeat).For("signal.send").
				Doc("sendBeat", "Send a heartbeat for a signal source that has nothing to report", "A restoration trusts a count of zero signals only if their source has reported recently. Only operators listed under signal_senders in the plan can send heartbeats.").
				In("type", "signal type, such as report.customer").Gives(204, nil, "The heartbeat is recorded until the control plane restarts"),
		},
		Actions: map[string]core.Action{core.DoesRestoration: core.TypedAction(c.doAgreed)},
		Jobs:    []core.Job{{Name: "restorations", Run: c.run}, {Name: "baselines of restorations", Run: c.keepBaselines}},
	}
}

// Package restorations gives access back in stages. It takes the commands of operators, collects what gates
// read, and writes the entries that package recovery/watch finds due.
//
// The stages are agreed to once, as a whole, by the rules for a lift. After that they open by themselves, and a
// breach closes them without asking anyone. No stage opens or passes while an eval of the incident has not passed
// or a criterion for lifting is not met, unless an approved override covers it. A correction does not expire
// while it is being restored. After a restore from a backup every stage closes, since the lost entries may have had a
// breach. The judges of the incident's evals check the responses of each stage, and a restoration says so if nothing does.
//
// Before a stage opens, each faulty version under the restored stops gets a stop of its own, which outlasts the restoration.
package restorations

import (
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/approvals"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/watch"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	registry  *registry.Service
	correct   *correct.Service
	signals   *signallog.Service
	approvals *approvals.Service
	seedSalt  string // keeps callers from working out who will be drawn; see seedFor

	// Eval says whether a regression case passes: yes, no or unknown, and why. It is called with the core's lock.
	Eval func(s *state.State, incident, name string, lifts []string) (holds, why string)

	// ReadJudge returns the judge in the eval file with a SHA-256. It is called without locks.
	ReadJudge func(digest string) (*correction.Filter, error)

	// Current returns a signal of the ledger with the repetitions that only the signal log has.
	Current func(*incident.Signal) *incident.Signal

	mu      sync.Mutex              // guards the following; taken after the core's lock
	watches map[string]*watch.Watch // by restoration
	counted map[string]*counted     // by restoration
	beats   map[sender]time.Time    // only of senders whom a plan has named
	judges  map[string]storedJudge  // by the SHA-256 of the eval's file

	counters  map[string]*counter      // by restoration; used only by the job
	unwatched atomic.Pointer[[]string] // see ListUnwatchedStages
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, correct *correct.Service, signals *signallog.Service, approvals *approvals.Service) *Service {
	s := &Service{Core: c, fleet: fleet, registry: registry, correct: correct, signals: signals, approvals: approvals, seedSalt: rand.Text(),
		watches: map[string]*watch.Watch{}, counted: map[string]*counted{}, beats: map[sender]time.Time{}, counters: map[string]*counter{}}
	s.judges = map[string]storedJudge{}
	return s
}

// Module returns the package's routes, its action and its jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes:  slices.Concat(c.startRoutes(), c.viewRoutes(), c.commandRoutes(), c.heartbeatRoutes()),
		Actions: map[string]core.Action{core.DoesRestoration: core.TypedAction(c.doAgreed)},
		Jobs: []core.Job{
			{Name: "restorations", Run: c.run},
			{Name: "baselines of restorations", Run: c.keepBaselines},
			{Name: "judges of restorations", Run: c.followEvals},
		},
	}
}

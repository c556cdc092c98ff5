// Package responses finds out what providers' responses show about stops. A provider can answer one name with another
// model. Gateways withhold such a response if it names a stopped model, but they cannot
// check a very large response. A response that reaches a restricted caller in this way is a leak.
//
// The gateways' totals say which callers have got which names. If a stop would have refused one of them, the package
// asks for that caller's request records, because only a record says when a request began.
//
// Guarantees:
//   - A leak needs the record of a request that began after its gateway had the stop, and whose caller the stop certainly
//     restricts. What records cannot decide is at most a doubt.
//   - The ledger has each leak, so it outlasts the control plane's process and the gateway's records.
//   - Without an active stop of a model, the package reads no signals and asks no gateway.
//   - The package only advises. It never applies or widens a correction.
package responses

import (
	"context"
	"maps"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect/recordrule"
)

const (
	// roundEvery is how often the job looks at the active stops.
	roundEvery = time.Second

	// doubtLasts is how long a doubt outlasts the last response that has caused it.
	doubtLasts = time.Hour
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	signals  *signallog.Service

	mu             sync.Mutex // It guards the fields below, is taken after the state's lock, and is never held during I/O.
	rules          map[string]*recordrule.Rule
	revisions      map[string][]reachedRevision // by gateway, oldest first
	answered       map[answer]time.Time         // when the gateways' totals last had each answer
	hasReadSignals bool
	leaks          map[entry.LeakKey]entry.LeakBody // They can be newer than those in the ledger.
	withheld       map[entry.LeakKey]withholding
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, signals *signallog.Service) *Service {
	return &Service{
		Core:      c,
		fleet:     fleet,
		registry:  registry,
		signals:   signals,
		rules:     map[string]*recordrule.Rule{},
		revisions: map[string][]reachedRevision{},
		answered:  map[answer]time.Time{},
		leaks:     map[entry.LeakKey]entry.LeakBody{},
		withheld:  map[entry.LeakKey]withholding{},
	}
}

// Module returns the package's job.
func (c *Service) Module() core.Module {
	return core.Module{Jobs: []core.Job{{Name: "responses of stopped models", Run: c.run}}}
}

// job has what only the background job uses.
type job struct {
	*Service
	follower *signallog.Follower // nil if no stop has been watched for signalsFrom
	watched  time.Time           // when a round last found a stop
	leads    map[leadKey]*lead
	polled   time.Time
}

func (c *Service) run(ctx context.Context) {
	j := &job{Service: c, leads: map[leadKey]*lead{}}
	core.Every(ctx, roundEvery, j.runRound)
}

func (j *job) runRound(ctx context.Context) {
	hasStops := false
	j.view(func(s *state.State) {
		hasStops = len(j.listWatched(s)) > 0
		if hasStops {
			j.noteRevisionsLocked()
			j.pruneLocked(s)
		} else {
			j.forgetLocked()
		}
	})
	if hasStops {
		j.watched = time.Now()
		j.readSignals(ctx)
		if time.Since(j.polled) >= pollEvery {
			j.polled = time.Now()
			j.countWithheld(ctx)
		}
		j.followLeads(ctx)
	}
	j.recordLeaks(ctx)
}

// view calls a function with both the state's lock and mu.
func (c *Service) view(read func(*state.State)) {
	c.View(func(s *state.State) {
		c.mu.Lock()
		defer c.mu.Unlock()
		read(s)
	})
}

// forgetLocked drops all that matters only while a stop is active.
func (j *job) forgetLocked() {
	if time.Since(j.watched) > signalsFrom { // Until then, the next stop reads less if it goes on from here.
		j.follower = nil
		clear(j.answered)
	}
	j.hasReadSignals = false
	clear(j.leads)
	clear(j.rules)
	clear(j.revisions)
	clear(j.leaks)
	clear(j.withheld)
}

// pruneLocked drops what can no longer cause a doubt.
func (j *job) pruneLocked(s *state.State) {
	maps.DeleteFunc(j.answered, func(_ answer, at time.Time) bool { return !j.isRecent(at) })
	maps.DeleteFunc(j.leads, func(_ leadKey, l *lead) bool { return !j.isRecent(l.until) })
	maps.DeleteFunc(j.rules, func(id string, _ *recordrule.Rule) bool { return s.Correction(id).EndRecorded() })
}

// isRecent reports whether a response at some time still causes a doubt.
func (c *Service) isRecent(at time.Time) bool { return c.EarliestNow().Sub(at) < doubtLasts }

// Package triggers carries out the triggers of the plan: it counts the signals that gateways,
// people and other systems send, and opens an incident when a trigger is reached.
//
// Guarantees:
//   - A restart forgets nothing. The signals of three windows before the last checkpoint are counted
//     again without effect, and a firing after it that is not in the ledger yet follows then.
//   - A new plan starts no storm: for a new or changed trigger, earlier signals count and make
//     nothing fire.
//   - Counting never delays a command or a sender. The entries that firings write are bounded by the
//     hour, however many subjects senders invent.
//   - What a trigger applies by itself is the temporary containment that the plan has authorised,
//     under the plan's rules and limits, in one transaction with the record of it. See obstacle for
//     when it only proposes.
package triggers

import (
	"cmp"
	"context"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/runs"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/internal/ops"
	"andon/ledger"
	"andon/plan"
	"andon/trigger"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	runs    *runs.Service
	signals *signallog.Service
	told    chan struct{}      // wakes the job that counts; never closed
	asked   chan chan struct{} // the job closes what it gets here after its next round
	groups  groups

	late    chan []trigger.Late   // from the job that counts to the one that looks back
	found   chan []trigger.Firing // and back
	testing sync.Mutex            // held while triggers are tested

	mu       sync.Mutex // guards the fields below, which only the job that counts changes; never held during I/O
	counting *counting  // nil: the counts are being rebuilt
	progress checkpoint
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, runs *runs.Service, signals *signallog.Service) *Service {
	s := &Service{Core: c, fleet: fleet, runs: runs, signals: signals, told: make(chan struct{}, 1), asked: make(chan chan struct{}, 64),
		late: make(chan []trigger.Late), found: make(chan []trigger.Firing, 1)}
	s.groups.files = store.Sub(c.Cfg.Store, signallog.Folder+"/triggers")
	return s
}

// Module returns the package's routes and jobs.
func (c *Service) Module() core.Module {
	const since = "how far to look back, such as 7d or 12h; default "
	return core.Module{
		Routes: []core.Route{
			core.HandleRaw(ops.ListTriggers.Spec, c.getTriggers),
			core.HandleRaw(ops.GetTrigger.Spec, c.getTrigger),
			core.HandleRaw(ops.ListTriggerSubjects.Spec, c.getSubjects),
			core.HandleRaw(ops.TestTrigger.Spec, c.getTest),
			core.Unconverted(ops.TestTriggers, c.postTest),
		},
		Jobs: []core.Job{{Name: "triggers", Run: c.run}, {Name: "late signals", Run: c.lookBack}, {Name: "first signals", Run: c.dateIncidents}},
	}
}

// Follow wakes the job for a new signal or plan. mu of Core is held.
func (c *Service) Follow(e ledger.Entry) {
	if e.Type == (&incident.SignalReceived{}).Type() || e.Type == entry.TypePlan {
		c.wake()
	}
}

func (c *Service) wake() {
	select {
	case c.told <- struct{}{}:
	default:
	}
}

// Sync waits until the signals that are stored have been counted and their firings tried, or until ctx ends.
func (c *Service) Sync(ctx context.Context) {
	done := make(chan struct{})
	select {
	case c.asked <- done:
		c.wake()
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// run counts what arrives, and carries out what fires.
func (c *Service) run(ctx context.Context) {
	for err := c.loadCheckpoint(); err != nil; err = c.loadCheckpoint() {
		if c.Complaints.First("triggers") {
			c.Alarm("triggers cannot read their checkpoint, so they count no signals yet; retrying", "error", err)
		}
		if timex.Sleep(ctx, time.Second) != nil {
			return
		}
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for ctx.Err() == nil {
		var more <-chan struct{}
		waiting := len(c.asked)
		if err := c.round(ctx); err == nil {
			more = c.counting.feed.ready()
		} else if ctx.Err() == nil && c.Complaints.First("triggers") {
			c.Alarm("triggers cannot count signals or open incidents; retrying", "error", err)
		}
		for range waiting {
			close(<-c.asked)
		}
		select {
		case <-ctx.Done():
		case <-c.told:
		case <-more:
		case <-tick.C:
		}
	}
	c.saveCheckpoint(0)
}

// lookRest is how many times as long as a look at late signals took, the next one waits.
const lookRest = 10

// lookBack counts the stored signals around those that arrived later than their windows.
func (c *Service) lookBack(ctx context.Context) {
	for {
		var all []trigger.Late
		select {
		case <-ctx.Done():
			return
		case all = <-c.late:
		}
		began := time.Now()
		found, err := c.look(ctx, all, nil)
		if err != nil && ctx.Err() == nil {
			c.Log.Error("triggers cannot count the signals that arrived late", "error", err)
		}
		select {
		case <-ctx.Done():
		case c.found <- found:
			c.wake()
		}
		if timex.Sleep(ctx, lookRest*time.Since(began)) != nil {
			return
		}
	}
}

// look returns the firings that late signals cause. It counts the signals that keep accepts; nil accepts all.
func (c *Service) look(ctx context.Context, all []trigger.Late, keep func(*trigger.Signal) bool) (out []trigger.Firing, err error) {
	for _, late := range all {
		found, err := late.Look(c.besideLive(), func(from time.Time, each func(*trigger.Signal) error) error {
			return c.replay(ctx, signallog.Filter{Types: late.Types(), Since: from.Add(-time.Nanosecond)}, func(s *trigger.Signal) error {
				if keep != nil && !keep(s) {
					return nil
				}
				return each(s)
			})
		})
		if out = append(out, found...); err != nil {
			return out, err
		}
	}
	return out, nil
}

// besideLive returns the size of an engine that runs beside the live one: a quarter of it.
func (c *Service) besideLive() trigger.Config {
	return trigger.Config{Memory: cmp.Or(c.Cfg.TriggerMemory, trigger.DefaultMemory) / 4}
}

// planned returns the plan in force, which may be nil, with its version and when that was applied.
func (c *Service) planned() (p *plan.Plan, version int, applied time.Time) {
	c.View(func(s *state.State) {
		if last := s.Plan.Last(); last != nil {
			applied = last.AppliedAt
		}
		p = core.Planned(s)
		version = s.Plan.Version()
	})
	return p, version, applied
}

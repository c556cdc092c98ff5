// Package triggers carries out the triggers of the plan: it counts the signals that gateways,
// people and other systems send, and opens an incident when a trigger is reached.
//
// Guarantees:
//   - A restart forgets nothing: the signals of the last three windows are counted again, and a
//     firing that is not in the ledger yet follows then.
//   - Counting never delays a command. A signal from a gateway is no entry of the ledger; a firing
//     is.
//   - What a trigger applies by itself is the temporary containment that the plan has authorised,
//     under the plan's rules and limits. See prepare for when it only proposes.
package triggers

import (
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/runs"
	"andon/control/signallog"
	"andon/ledger"
	"andon/trigger"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	runs *runs.Service
	log  *signallog.Service
	told chan struct{} // wakes the job; never closed

	testing sync.Mutex // held while a trigger is tested

	mu      sync.Mutex          // guards the fields below
	engine  *trigger.Engine     // nil: the plan has no triggers
	version int                 // of the plan whose triggers the engine has
	counted uint64              // the engine has counted the signals of the ledger up to this entry
	stored  *signallog.Follower // of the signal log, behind what the engine has counted
	due     []trigger.Firing

	news struct { // signals of the ledger that are not counted yet
		sync.Mutex // held for a moment only, since commands wait for it
		entries    []ledger.Entry
	}
}

// New returns the service.
func New(c *core.Core, runs *runs.Service, log *signallog.Service) *Service {
	return &Service{Core: c, runs: runs, told: make(chan struct{}, 1), log: log, stored: log.FollowAfter(log.Last())}
}

// Module returns the package's routes and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/triggers", "trigger.read", c.getTriggers).
				Doc("listTriggers", "List the triggers of the plan, with what they count now and their last firings").Gives(200, api.TriggerList{}),
			core.Get("/api/v1/triggers/{name}/test", "trigger.read", c.getTest).
				Doc("testTrigger", "Get when a trigger of the plan would have fired, by the signals that are stored").
				Query("since", "how far to look back: 7d, 12h; default 30d").Gives(200, api.TriggerTest{}),
		},
		Jobs: []core.Job{{Name: "triggers", Run: c.run}},
	}
}

// Follow notes the signals among new ledger entries. mu of Core is held, so it only passes them on.
func (c *Service) Follow(e ledger.Entry) {
	if !counts(e.Type) {
		return
	}
	c.news.Lock()
	c.news.entries = append(c.news.entries, e)
	c.news.Unlock()
	c.wake()
}

func (c *Service) wake() {
	select {
	case c.told <- struct{}{}:
	default:
	}
}

// run counts what has arrived, and carries out what fires.
func (c *Service) run() {
	look := time.NewTicker(time.Second) // notices a new plan
	defer look.Stop()
	for {
		c.renew()
		c.news.Lock()
		entries := c.news.entries
		c.news.entries = nil
		c.news.Unlock()
		c.mu.Lock()
		for i := range entries {
			if s, ok := fromEntry(&entries[i]); ok && entries[i].Seq >= c.counted {
				c.count(&s, entries[i].At)
			}
		}
		records, err := c.stored.Next()
		if err != nil {
			c.Log.Error("stored signals cannot be read: triggers do not count them", "error", err)
		}
		for i := range records {
			if s, ok := fromRecord(&records[i]); ok {
				c.count(&s, records[i].At)
			}
		}
		due := c.due
		c.due = nil
		c.mu.Unlock()
		for i := range due {
			err := c.fire(&due[i])
			if err != nil && api.AsProblem(err).Status < 500 { // it would fail again
				c.Log.Error("a trigger fired, and its incident cannot be opened", "trigger", due[i].Trigger, "error", err)
				continue
			}
			if err != nil {
				c.Log.Error("a trigger fired, and its incident could not be opened; this will be retried", "trigger", due[i].Trigger, "error", err)
				c.mu.Lock()
				c.due = append(due[i:], c.due...)
				c.mu.Unlock()
				break
			}
		}
		select {
		case <-c.Stopping:
			return
		case <-c.told:
		case <-c.stored.Ready():
		case <-look.C:
		}
	}
}

// maxDue is how many firings wait at most. Triggers that are still reached fire again later.
const maxDue = 10_000

// count counts a signal that arrived at the time now. mu is held.
func (c *Service) count(s *trigger.Signal, now time.Time) {
	if c.engine == nil {
		return
	}
	for _, f := range c.engine.Take(s, now) {
		if len(c.due) < maxDue && !slices.ContainsFunc(c.due, func(d trigger.Firing) bool { return d.Trigger == f.Trigger && d.Subject == f.Subject }) {
			c.due = append(c.due, f)
		}
	}
}

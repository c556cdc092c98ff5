// Package signallog stores the signals that are too many for the ledger: what gateways observe, and
// what a burst from outside has beyond the entries of its case. Their ids are g-1, g-2 and so on.
//
// Guarantees:
//   - A signal is on disk before its sender is answered. A gateway's batch counts once, however
//     often it is sent.
//   - Storing and reading signals holds no lock of the state, so it delays no command.
//   - Senders decide how much comes, so the log is bounded: by KeptBytes, by KeptFor or the plan's
//     retention, and it leaves the last 64 MiB of the disk to the ledger. The oldest goes first, but
//     the gateways' totals of traffic never push another signal out.
//   - The log says what it does not know: since when it has signals ([Store.Since]), what was lost
//     ([Store.Gaps]), and up to when gateways have delivered ([Service.Complete]).
package signallog

import (
	"context"
	"encoding/json/v2"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	*Store
	registry *registry.Service
	began    time.Time // by the monotonic clock

	stored, lost atomic.Int64 // observations of gateways since then

	senders struct {
		sync.Mutex
		of map[string]*sender // by gateway
	}
}

// sender is what is known about a gateway's signals since this process started.
type sender struct {
	storing sync.Mutex // held while a batch is stored

	// Guarded by Service.senders.
	complete time.Time // it has delivered all that it observed up to then
	stopped  bool      // and will observe no more
	heard    time.Time
	ahead    time.Duration // of its clock, compared with the control plane's
}

// New returns the service, with the log read. If the log cannot be read, the control plane starts
// all the same, and gateways keep their signals until it can.
func New(c *core.Core, registry *registry.Service) *Service {
	log, err := Open(store.Sub(c.Cfg.Store, Folder), c.Cfg.Now)
	if err != nil && !c.NoteUnread(err) {
		c.Log.Error("cannot open the signal log, so triggers will not count stored signals", "error", err)
	}
	s := &Service{Core: c, Store: log, registry: registry, began: time.Now()}
	s.senders.of = map[string]*sender{}
	return s
}

// Module returns the package's routes, message handler and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: c.signalRoutes(),
		Bus:    map[string]func(bus.Msg){order.SubjectSignals: c.onSignals},
		Jobs:   []core.Job{{Name: "signal log", Run: c.run}},
	}
}

// ReserveIDs makes sure that no id is used twice if the data folder has come back from a backup; why is "" if it
// has not. Call it once the ledger is read, before anything is written to it.
func (c *Service) ReserveIDs(why string) {
	last := core.Read(c.Core, func(s *state.State) time.Time { return s.Last })
	if why == "" || last.IsZero() {
		return
	}
	if err := c.SkipSince(last); err != nil && !c.NoteUnread(err) {
		c.Log.Error("cannot reserve signal IDs after restoring a backup, so new signals may reuse old IDs", "error", err)
	}
}

// run keeps the log within its bounds, and erases users from it.
func (c *Service) run(ctx context.Context) {
	core.Every(ctx, time.Second, func(context.Context) {
		c.NoteFault("old signals cannot be deleted or summarized, so the signal log keeps growing", c.Tidy(c.Oldest()))
		erased := core.Read(c.Core, func(s *state.State) []order.ErasedUser {
			return s.Disclosures.Erasures()
		})
		c.NoteFault("erased users cannot be removed from stored signals; this will be retried", c.Erase(erased))
		c.senders.Lock()
		maps.DeleteFunc(c.senders.of, func(_ string, s *sender) bool { return time.Since(s.heard) > time.Hour })
		c.senders.Unlock()
	})
}

// Oldest returns the time before which signals are deleted.
func (c *Service) Oldest() time.Time { return c.FindOldestKept(KeptFor) }

// FindOldestKept returns the time before which records of the class requests are deleted: by the plan's rule, else by
// defaultKeep. A clock that jumps ahead deletes nothing early: time counts as passed only as far as the
// ledger or the running time of this process confirm it.
func (c *Service) FindOldestKept(defaultKeep time.Duration) time.Time {
	now := c.Cfg.Now()
	return core.Read(c.Core, func(s *state.State) time.Time {
		r := &s.Retention
		if !r.Doubt.From.IsZero() {
			now = r.Doubt.From
		}
		now = earlier(s.Last.Add(state.MaxClockGap+time.Since(c.began)), now)
		if s.LegalHoldsAt(now).Find(state.Deletable{Class: "requests"}) != nil {
			return time.Time{} // Only the size limit still applies, because a full disk would prevent stops.
		}
		keep := defaultKeep
		if rule := r.Rules["requests"]; rule != nil {
			if keep = time.Duration(rule.Keeps(now)); keep == 0 { // a new rule, which does not shorten anything yet
				keep = max(defaultKeep, time.Duration(rule.Keep))
			}
		}
		return now.Add(-keep)
	})
}

// onSignals stores the batch of a gateway, and answers.
func (c *Service) onSignals(m bus.Msg) {
	b, err := order.OpenSignals(m.Data)
	if err != nil {
		c.Log.Warn("cannot decode the signals that a gateway sent", "error", err)
		return
	}
	if api.CheckLine("gateway", b.Gateway, core.MaxPointName) != nil || len(b.Boot) > core.MaxPointName || !c.Speaks(m, order.SubjectSignals, b.Gateway) {
		return
	}
	err = c.Receive(&b)
	if len(b.Signals) > 0 { // An empty batch does not show whether signals can be stored.
		c.NoteFault("signals cannot be stored, so triggers do not count them; gateways keep them and try again", err)
	}
	if err != nil {
		return
	}
	if data, err := json.Marshal(order.SignalsStored{Boot: b.Boot, Number: b.Number}); err == nil {
		c.Answer(m, data)
	}
}

// Receive stores the batch of a gateway, unless the log has it already.
func (c *Service) Receive(b *order.SignalBatch) error {
	now := c.Cfg.Now().UTC()
	from := c.sender(b.Gateway)
	from.storing.Lock()
	defer from.storing.Unlock()
	records, gaps, err := c.storeBatch(b, now)
	if err != nil {
		return err
	}
	for i := range records {
		c.stored.Add(records[i].Count)
	}
	for _, g := range gaps {
		c.lost.Add(g.Lost)
	}
	c.senders.Lock()
	defer c.senders.Unlock()
	if b.Complete != nil {
		from.complete, from.stopped = dated(now, *b.Complete), b.Final
	}
	if b.Clock != 0 {
		from.ahead = time.UnixMilli(b.Clock).Sub(now)
	}
	return nil
}

func (c *Service) sender(gateway string) *sender {
	c.senders.Lock()
	defer c.senders.Unlock()
	s := c.senders.of[gateway]
	if s == nil {
		if s = new(sender); len(c.senders.of) < core.MaxPoints {
			c.senders.of[gateway] = s
		}
	}
	s.heard = time.Now()
	return s
}

// Complete returns the time up to which every gateway with a lease has delivered what it observed.
// A follower that is read to its end after this call has all of that. It is now if no gateway has a
// lease, and zero while one has not reported since this process started.
// It takes the read lock of Core.
func (c *Service) Complete() time.Time {
	complete := c.Cfg.Now().UTC()
	return core.Read(c.Core, func(*state.State) time.Time {
		c.senders.Lock()
		defer c.senders.Unlock()
		for _, p := range c.registry.Live() {
			from := c.senders.of[p.Gateway]
			if from == nil {
				return time.Time{}
			}
			if !from.stopped && from.complete.Before(complete) {
				complete = from.complete
			}
		}
		return complete
	})
}

// Last is Store.Last, whose name Core also has.
func (c *Service) Last() uint64 { return c.Store.Last() }

// Package signallog stores the signals that are too many for the ledger: what gateways observe, and
// what a burst from outside has beyond the entries of its case. Their ids are g-1, g-2 and so on.
//
// Guarantees:
//   - A signal is on disk before its sender is answered. A gateway's batch counts once, however
//     often it is sent.
//   - Storing and reading signals holds no lock of the state, so it delays no command.
//   - Senders decide how much comes, so the log is bounded: by KeptBytes, by KeptFor or the plan's
//     retention, and it leaves the last 64 MiB of the disk to the ledger. The oldest goes first.
//   - The log says what it does not know: since when it has signals ([Store.Since]), what was lost
//     ([Store.Gaps]), and up to when gateways have delivered ([Service.Complete]).
package signallog

import (
	"slices"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/bus"
	"andon/control/core"
	"andon/control/fleet"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	*Store
	fleet *fleet.Service

	senders struct {
		sync.Mutex
		of map[string]*sender // by gateway
	}
}

// sender is what is known about a gateway's signals since this process started.
type sender struct {
	storing sync.Mutex // held while a batch is stored

	// Guarded by Service.senders.
	complete time.Time     // it has delivered all that it observed up to then
	ahead    time.Duration // of its clock, compared with the control plane's
}

// New returns the service, with the log read. If the log cannot be read, the control plane starts
// all the same, and gateways keep their signals until it can.
func New(c *core.Core, fleet *fleet.Service) *Service {
	store, err := Open(c.Cfg.Signals, c.Cfg.Now)
	if err != nil {
		c.Log.Error("the signal log cannot be opened; triggers do not see stored signals", "error", err)
	}
	s := &Service{Core: c, Store: store, fleet: fleet}
	s.senders.of = map[string]*sender{}
	return s
}

// Module returns the package's message handler and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Bus:  map[string]func(bus.Msg){order.SubjectSignals: c.onSignals},
		Jobs: []core.Job{{Name: "signal log", Run: c.run}},
	}
}

// run keeps the log within its bounds.
func (c *Service) run() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-c.Stopping:
			return
		case <-tick.C:
		}
		if err := c.Tidy(c.Cfg.Now().Add(-KeptFor)); err != nil && c.Complaints.First("signal log") {
			c.Alarm("old signals cannot be deleted or summarised", "error", err)
		}
	}
}

// onSignals stores the batch of a gateway, and answers.
func (c *Service) onSignals(m bus.Msg) {
	b, err := order.OpenSignals(m.Data)
	if err != nil {
		c.Log.Warn("a gateway's signals cannot be read", "error", err)
		return
	}
	if !c.Speaks(m, order.SubjectSignals, b.Gateway) {
		return
	}
	if err := c.Receive(&b); err != nil {
		if c.Complaints.First("signals cannot be stored") {
			c.Alarm("signals cannot be stored, so triggers do not count them; gateways keep them and try again", "error", err)
		}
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
	if _, _, err := c.storeBatch(b, now); err != nil {
		return err
	}
	c.senders.Lock()
	defer c.senders.Unlock()
	if b.Complete != nil {
		from.complete = dated(now, *b.Complete)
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
	return s
}

// Complete returns the time up to which every gateway with a lease has delivered what it observed.
// A follower that is read to its end after this call has all of that. It is now if no gateway has a
// lease, and zero while one has not reported since this process started. Older gateways, which never
// report, are left out. It takes the read lock of Core.
func (c *Service) Complete() time.Time {
	complete := c.Cfg.Now().UTC()
	c.RLock()
	defer c.RUnlock()
	c.senders.Lock()
	defer c.senders.Unlock()
	for _, p := range c.fleet.Live() {
		if !slices.Contains(p.Features, order.FeatureSignals) {
			continue
		}
		from := c.senders.of[p.Gateway]
		if from == nil {
			return time.Time{}
		}
		if from.complete.Before(complete) {
			complete = from.complete
		}
	}
	return complete
}

// Last is Store.Last, whose name Core also has.
func (c *Service) Last() uint64 { return c.Store.Last() }

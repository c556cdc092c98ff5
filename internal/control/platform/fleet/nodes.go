package fleet

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/control/state"
	"andon/internal/lib/syncx"
	"andon/internal/lib/timex"
	"andon/order"
)

// A gateway learns the control planes' addresses from its leases. If the leader went away before the next lease, the
// gateway would never find a new standby. So the leader has such gateways send a heartbeat at once.

const (
	announceTimeout = time.Second      // It only passes if a gateway with a lease does not respond.
	startingKept    = 10 * time.Second // A starting control plane repeats its address more often.
	announcePoll    = 5 * time.Millisecond
)

// announcements tracks which buses gateways have been told of.
type announcements struct {
	running syncx.LongMutex // held during AnnounceNodes
	done    []string        // the buses of the last announcement; guarded by running

	told sync.Map // by gateway: the []order.Node of its last lease

	starting sync.Map // by order.Node: the time.Time until which leases name a control plane that is not listed yet
}

// AnnounceNodes makes sure that the connected gateways know the buses of all control planes. It returns at once
// unless there is a new one. The caller must not hold mu.
func (c *Service) AnnounceNodes(ctx context.Context) {
	a := &c.announcements
	a.running.Lock()
	defer a.running.Unlock()
	var buses []string
	for _, n := range c.listNodes() {
		if n.Bus != "" {
			buses = append(buses, n.Bus)
		}
	}
	if slices.Equal(buses, a.done) {
		return
	}
	if c.awaitsAddresses(buses) {
		c.View(func(s *state.State) { c.RequestReports(s.Revision) })
		waiting, cancel := context.WithTimeout(ctx, announceTimeout)
		defer cancel()
		for c.awaitsAddresses(buses) && timex.Sleep(waiting, announcePoll) == nil {
		}
		_ = c.Cfg.Bus.Flush(waiting) // A gateway that misses its lease sends another heartbeat.
	}
	if ctx.Err() == nil {
		a.done = buses
	}
}

// NoteStartingNode makes leases name a control plane that is still rebuilding its state. It is not listed until it is
// ready, but becomes the leader if no other control plane is left.
func (c *Service) NoteStartingNode(n order.Node) {
	c.announcements.starting.Store(n, c.Cfg.Now().Add(startingKept))
}

// listNodes returns the control planes as leases name them.
func (c *Service) listNodes() (out []order.Node) {
	for _, n := range c.Cfg.Nodes() {
		out = append(out, order.Node{API: n.Address, Bus: n.Bus})
	}
	listed := len(out)
	c.announcements.starting.Range(func(key, until any) bool {
		if n := key.(order.Node); c.Cfg.Now().After(until.(time.Time)) {
			c.announcements.starting.Delete(key)
		} else if !slices.Contains(out, n) {
			out = append(out, n)
		}
		return true
	})
	slices.SortFunc(out[listed:], func(a, b order.Node) int { return strings.Compare(a.API, b.API) })
	return out[:min(len(out), order.MaxNodes)]
}

// awaitsAddresses reports whether the last lease of a connected gateway lacked one of the buses.
func (c *Service) awaitsAddresses(buses []string) (awaits bool) {
	c.View(func(*state.State) {
		now := c.Cfg.Now()
		for name, p := range c.registry.Points {
			if p.Seen.IsZero() || !now.Before(p.Lease) || c.IsLocalGateway(name) {
				continue
			}
			stored, _ := c.announcements.told.Load(name)
			told, _ := stored.([]order.Node)
			for _, bus := range buses {
				awaits = awaits || !slices.ContainsFunc(told, func(n order.Node) bool { return n.Bus == bus })
			}
		}
	})
	return awaits
}

// RequestReports makes gateways of every release ask for the state and then send a heartbeat. It sends an empty order
// that skips a revision after the given one, and continues no history, so no gateway can apply it.
func (c *Service) RequestReports(after uint64) {
	signed, err := order.Sign(order.Order{Revision: after + 2, Prev: order.Hash{1}, IssuedAt: c.Cfg.Now().UTC().Round(0)}, c.Signer())
	if err != nil {
		c.Log.Warn("cannot ask the gateways to report; they will do so with their next heartbeat", "error", err)
		return
	}
	c.Send(signed)
}

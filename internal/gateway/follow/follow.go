// Package follow makes a gateway follow its control plane. It does everything that a gateway
// does outside the path of a request: it receives orders and full states from the bus, sends
// heartbeats and holds the lease, fetches the named lists that orders refer to, and accepts
// emergency orders. It returns orders to a restored control plane that has lost them, and
// cosigns the control plane's ledger.
//
// Guarantees:
//   - Only messages signed by a trusted key change anything. A replayed order, an order after a
//     gap and one that cannot be compiled change nothing: the last good order stays in force.
//   - Only one goroutine changes what is in force, by Enforcer.Enforce. No request waits for
//     it, for the bus or for the disk: requests read the Clock and the Lease without locks.
//   - Waiting orders are compiled and stored together. A stop does not wait for the orders behind it, and an order
//     ends its running requests even if the next one undoes it.
//   - Orders are enforced while a full state is downloaded, verified and written.
//   - An order is acknowledged once it is in force and on disk. Later orders do not wait for that, and heartbeats
//     report what is in force.
//   - An unproven stage of a restoration is closed if the control plane stays away; see package stage.
//   - The lease is valid only while the control plane and this gateway have the same order, and
//     never for longer here than the control plane assumes.
//   - A new pod serves nothing until a control plane has confirmed its policy, and a ready gateway stays ready
//     unless its credential is revoked.
//   - A deposed leader renews no lease, replaces no state and can only add stops; see Cluster.
package follow

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/order"
)

// Enforcer is the gateway that follows. Enforce is called on one goroutine, one call at a
// time; the other methods are called from any.
type Enforcer interface {
	// Enforce decides every request by the given orders from now on, and ends the running
	// calls that they forbid; cut is how many. After an error, nothing has changed.
	Enforce(o *Ordered) (cut int, err error)

	// InForce returns what requests are decided by; nil if nothing is in force yet.
	InForce() *InForce

	// Recheck ends the running calls that have become forbidden because time has passed.
	Recheck()

	// NextChange returns the next time after the given one at which corrections or keys change
	// without a new order; zero if there is none.
	NextChange(after time.Time) time.Time

	// Describe adds the gateway's own data to a heartbeat, such as its version, models and
	// calls.
	Describe(b *order.Beat)

	// Endpoints returns the gateway's mode, and what it can enforce at each of its endpoints.
	Endpoints() (mode string, endpoints []order.Endpoint)

	// Retry passes on order.Lease.Retries of each lease.
	Retry(retries map[string]uint64)
}

// Ordered is what a gateway has to enforce.
type Ordered struct {
	State       *order.State // without its API keys
	Keys        order.APIKeys
	Emergencies []order.Emergency // stored separately from the state; may include some that the state has adopted
	Lists       Lists
	Afresh      bool // do not reuse what was in force: it may be incomplete

	// Cuts, unless it is nil, is where Enforce counts the calls that each correction has ended, by its ID.
	Cuts map[string]int
}

// InForce is what a gateway enforces.
type InForce struct {
	Revision    uint64
	Head        order.Hash
	Corrections int // number of corrections, including those of emergency orders
	Lists       Lists
}

// Bus is the part of *bus.Bus that a gateway uses.
type Bus interface {
	Publish(subject string, data []byte) error
	Request(ctx context.Context, subject string, data []byte) ([]byte, error)
	Subscribe(subject string, f func(bus.Msg)) (stop func(), err error)
	OnGap(func(cause error))
	OnReconnect(func())
}

// Config is what Open needs. Everything but Bus, Cluster and the fields below Gateway is required.
type Config struct {
	Name    string        // of the gateway
	Boot    string        // identifies this process of the gateway
	Mode    string        // order.ModeEnforce or order.ModeObserve; "" means the former
	Data    string        // folder for orders, lists, and the witnessed checkpoints of the ledger
	Lease   time.Duration // the longest time that a lease is valid without an answer
	Trust   order.Trust   // Open sets Early if it is nil
	Bus     Bus           // nil: no control plane; the last stored order and emergency orders apply
	Cluster *Cluster      // nil: Open reads it from Data
	Log     *slog.Logger
	Guard   *guard.Guard
	Gateway Enforcer

	// IsPod means that the gateway has joined with the join secret, and must catch up before it is ready.
	IsPod bool

	// IsNewPod means that this process has joined, even if MarkNew has failed.
	IsNewPod bool

	// ControlPlanes is nil unless the gateway has a certificate of its own.
	ControlPlanes ControlPlanes

	// ListWarnings says what an active emergency order does not achieve at this gateway. It may be nil.
	ListWarnings func(order.Emergency) []string
}

// Start subscribes on the bus and follows the control plane until ctx ends. It passes each
// service to keep, which has to run it in a goroutine and restart it after a panic. If a
// subscription fails, it returns the error and starts nothing.
func (a *Agent) Start(ctx context.Context, keep func(ctx context.Context, doing string, service func())) error {
	a.markRunning()
	if b := a.cfg.Bus; b != nil {
		for _, listen := range []func(Bus) error{a.listen, a.listenPeers} {
			if err := listen(b); err != nil {
				return err
			}
		}
		keep(ctx, "heartbeats", func() { a.renew(ctx, detourBus{b, a}) })
		if a.cfg.ControlPlanes != nil {
			keep(ctx, "check-ins", func() { a.keepCheckingIn(ctx) })
		}
		keep(ctx, "ledger witness", func() { a.runWitness(ctx, b) })
	}
	keep(ctx, "orders", func() { a.run(ctx) })
	keep(ctx, "emergency orders from files", func() { a.watchDrop(ctx, emergencyDropEvery) })
	return nil
}

// Register adds the agent's metrics.
func (a *Agent) Register(reg *prometheus.Registry) {
	reg.MustRegister(a.orders)
	a.witness.measure(reg)
}

// Resume puts the stored order in force by put, if the order is complete. It must be called
// before the gateway listens. If put fails, for instance because another version of Andon has
// stored the order, the gateway serves nothing until the control plane has sent a full state.
func (a *Agent) Resume(put func(o *Ordered) error) {
	if !a.synced {
		return
	}
	var err error
	if broke := a.guard.Do("stored order", func() {
		s := a.follower.InForceWithoutKeys()
		a.last = Ordered{State: s, Keys: a.follower.KeysInForce(), Emergencies: a.follower.Emergencies(), Lists: a.lists.resolve(s.Lists, nil)}
		err = a.Stages.Resume(s, a.Clock.stageTime(), func(obeyed *order.State) error {
			return put(&Ordered{State: obeyed, Keys: a.last.Keys, Emergencies: a.last.Emergencies, Lists: a.last.Lists})
		})
	}); broke != nil {
		err = broke
	}
	if err != nil {
		a.synced, a.trouble = false, "the gateway cannot apply its stored policy: "+err.Error()
		a.log.Error("cannot apply the stored policy, so no requests are served until the control plane sends a new copy", "error", err)
	}
	a.updateReadiness()
}

// State returns the last verified state, without its API keys. Call it on the goroutine of Do, or before Start.
func (a *Agent) State() *order.State { return a.follower.StateWithoutKeys() }

// Whole reports whether the state is complete: a signed full state was accepted, and nothing
// of it was lost. Call it as State.
func (a *Agent) Whole() bool { return a.synced }

// Trust returns the control plane's keys that are trusted now. It is safe for concurrent use.
func (a *Agent) Trust() order.Trust { return a.follower.Trust() }

// Trouble returns why the last order is not in force or not on disk; "" if it is both. It
// returns an error if ctx ends or the agent fails.
func (a *Agent) Trouble(ctx context.Context) (string, error) {
	trouble := ""
	if err := a.Do(ctx, func() { trouble = a.trouble }); err != nil {
		return "", err
	}
	return trouble, nil
}

// ListsHeld returns the version that is held of each named list in the last order, and the
// progress of those that are being fetched.
func (a *Agent) ListsHeld(inForce Lists) map[string]order.ListHeld { return a.lists.report(inForce) }

// Announce sends a heartbeat soon, since what Describe says has changed. A nil agent sends none.
func (a *Agent) Announce() {
	if a != nil {
		a.ask(a.beat)
	}
}

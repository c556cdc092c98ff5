// Package observe turns a gateway's observations of requests into signals, and delivers them to the control plane,
// where triggers count them.
//
// Guarantees:
//   - A request pays for one copy into a lock-free queue, and never waits. A worker computes the pseudonyms, sums,
//     baselines and batches.
//   - After a quiet moment, a signal is sent at once, and those that follow it within 20 ms. Only a kind of signal
//     that keeps coming is batched for longer, for about 250 ms. See pacer.
//   - Identical observations within 100 ms in one batch become one signal with a count, so a caller who repeats a
//     request in a loop causes about a dozen signals a second.
//   - The control plane counts each observation exactly once, or is told that it was lost. Batches that the control
//     plane has not confirmed wait on disk, up to 64 MiB, and survive a restart. Beyond that size, signals lose their
//     callers but keep their counts.
//   - A gateway that is killed loses the last two seconds of signals, and the last ten seconds of traffic.calls. It
//     reports that gap at its next start.
//   - Signals are dated by their age on the monotonic clock. The wall clock is used only to measure how long a
//     gateway was down.
//   - Memory is bounded, whatever names callers invent.
//
// Add, AddFor, AddRating, Ended and Register may be called on a nil *Collector, which observes nothing.
package observe

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/spend"
	"andon/internal/lib/queue"
	"andon/order"
	"andon/signaltype"
)

// Config holds the settings of a Collector.
type Config struct {
	Gateway   string
	Boot      string                   // Boot must be different for each start of the gateway.
	Dir       string                   // Dir is the folder for queued batches and for baselines.
	Pseudonym func(user string) string // Pseudonym returns the name by which signals refer to an end user.
	Log       *slog.Logger
}

// Call is a request that has ended.
type Call struct {
	Model, Org, Key string
	User            string // User is the name, not the pseudonym.
	Entry           string // Entry is the configured model, if Model is its base.
	Outcome         string
	Request         string // Request is the request's ID.
	ToolCalls       int64
	Charge          spend.Charge
	Session         Session // Session is zero if the request offers no tools.

	Marks *markcheck.Check // Marks is nil if the response is not checked.

	Models        outcomes.Models
	ServedVersion ShortName // It becomes Models.ServedVersion.

	Facts outcomes.Facts
	Wait  time.Duration // Wait and Pause are as in outcomes.Timing.
	Pause time.Duration

	IsCheck bool // IsCheck means that it is no traffic, but a check that has allowed tool calls.
	AtHook  bool // AtHook means that an agent's hook has sent that check.
}

// ShortName holds the start of a name, padded with zeros, so that a request need not allocate a string.
type ShortName [96]byte

// Session connects a request with the earlier requests of its agent session. The first of ID, Continues and
// Conversation that is set identifies the session.
type Session struct {
	Top          string // Top names the session in its signal. Unlike ID, it can be derived.
	ID           string // ID is the caller's own name for the session, or for the top session of a subagent.
	Continues    string // Continues is the provider's ID of what the request continues.
	Conversation uint64 // Conversation is a hash of the caller and the first message.
	Begins       bool   // Begins means that the request has no earlier turns.
	Answer       string // Answer is the value of Continues in a request that continues this one.
}

// observation is a signal that is not in a batch yet, with its time.
type observation struct {
	order.GatewaySignal
	user string // user is the user's name, until User is set to its pseudonym.
	at   time.Time
}

// Collector collects the observations of one gateway. Its methods are safe for concurrent use, but only one goroutine
// may run Collect, and only one may run Deliver.
type Collector struct {
	calls        *queue.Queue[Call]
	observations *queue.Queue[observation] // This queue is separate, so that requests cannot crowd it out.
	ratings      *queue.Queue[observation] // This one is separate, so that ratings crowd out nothing.
	awake        atomic.Bool
	wake         chan struct{}
	observed     chan struct{}                     // This ends the worker's pause when an observation has arrived.
	missed       *xsync.Map[string, *atomic.Int64] // This counts, by type, what was dropped because a queue was full.

	worker  worker
	outbox  outbox
	batches chan batch  // The worker sends batches to the outbox here, and closes it when it ends.
	flushes chan func() // This has the arguments of Flush.
	closing sync.Once
	metrics
}

const (
	callQueueSize        = 1 << 13
	observationQueueSize = 1 << 12
	ratingQueueSize      = 1 << 12
)

// New returns a collector that starts with the data that an earlier run has left in Config.Dir.
func New(cfg Config) *Collector {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	c := &Collector{
		calls:        queue.New[Call](callQueueSize),
		observations: queue.New[observation](observationQueueSize),
		ratings:      queue.New[observation](ratingQueueSize),
		wake:         make(chan struct{}, 1),
		observed:     make(chan struct{}, 1),
		missed:       xsync.NewMap[string, *atomic.Int64](),
		batches:      make(chan batch, 64),
		flushes:      make(chan func(), maxFlushes),
		metrics:      newMetrics(),
	}
	c.outbox.openSpool(cfg, &c.metrics)
	c.worker.initState(cfg, c)
	return c
}

// Add records an observation whose User is a pseudonym. Count is how many observations it represents, and 0 means
// one. The collector keeps s.Data and s.Amounts.
func (c *Collector) Add(s order.GatewaySignal) { c.AddFor("", s) }

// AddFor is like Add, but takes the name of the end user, which the collector replaces with a pseudonym.
func (c *Collector) AddFor(user string, s order.GatewaySignal) {
	if c == nil || order.ReservedOrg(s.Org) {
		return
	}
	s.Count = max(s.Count, 1)
	if !c.observations.Add(&observation{s, user, time.Now()}) {
		c.countMissed(s.Type, s.Count)
	}
	c.wakeWorker()
	select {
	case c.observed <- struct{}{}:
	default: // Under load, the channel stays full, and this takes no lock.
	}
}

// AddRating is like AddFor, but reports whether there was room, so that the sender can try again.
func (c *Collector) AddRating(user string, s order.GatewaySignal) bool {
	if c == nil || order.ReservedOrg(s.Org) {
		return true
	}
	s.Count = 1
	defer c.wakeWorker()
	return c.outbox.loadRoom() == roomForAll && c.ratings.Add(&observation{s, user, time.Now()})
}

// Ended records a request that has ended. Its strings must not be changed afterwards.
func (c *Collector) Ended(call *Call) {
	if c == nil || order.ReservedOrg(call.Org) {
		return
	}
	if !c.calls.Add(call) && !call.IsCheck {
		c.countMissed(signaltype.TrafficCalls, 1)
	}
	c.wakeWorker()
}

func (c *Collector) countMissed(kind string, count int64) {
	n, _ := c.missed.LoadOrCompute(kind, func() (*atomic.Int64, bool) { return new(atomic.Int64), false })
	n.Add(count)
}

func (c *Collector) wakeWorker() {
	if !c.awake.Load() && c.awake.CompareAndSwap(false, true) {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

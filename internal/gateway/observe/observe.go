// Package observe turns what a gateway sees of its calls into signals, and delivers them to the
// control plane, where triggers count them.
//
// Guarantees:
//   - A call pays one copy into a lock-free queue, and never waits. A worker does the rest:
//     pseudonyms, sums, baselines and batches.
//   - What is alike within 100 ms is one signal with a count: a caller who repeats a call in a
//     loop causes ten signals a second.
//   - Each observation is counted once by the control plane, or reported there as lost. Batches that
//     the control plane has not confirmed wait on disk, up to 64 MiB, and across restarts. Beyond
//     that, signals lose their callers and keep their counts.
//   - A gateway that is killed loses the last two seconds, and the last ten of traffic.calls. Its
//     next start reports that gap.
//   - Signals are dated by their age, on the monotonic clock. The wall clock only measures how long
//     a gateway was down.
//   - Memory is bounded, whatever names callers invent.
//
// Add, AddFor, Ended and Register may be called on a nil *Collector: it observes nothing.
package observe

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/gateway/queue"
	"andon/order"
	"andon/signaltype"
)

// Config is what a Collector needs.
type Config struct {
	Gateway   string
	Boot      string                   // has to differ with each start
	Dir       string                   // for batches that wait, and for baselines
	Pseudonym func(user string) string // of an end user, as signals name it
	Log       *slog.Logger
}

// Call is a call that has ended.
type Call struct {
	Model, Org, Key string
	User            string // the name, not the pseudonym
	Outcome         string
	Request         string // its id
	Tokens          int64
	ToolCalls       int64
	Spend           float64 // USD
	Session         Session // zero: it offers no tools
}

// Session is what connects a call with the earlier ones of its agent. The first member that is set counts.
type Session struct {
	ID           string // that the caller sent
	Continues    string // the provider's id of what the call continues
	Conversation uint64 // hash of the caller and the first message
	Begins       bool   // the call has no earlier turns
	Answer       string // by which a later call can continue this one, in the form of Continues
}

// sight is an observation with its time.
type sight struct {
	order.GatewaySignal
	user string // the name, if User is not set yet
	at   time.Time
}

// Collector collects the observations of one gateway. Its methods are safe for concurrent use, but
// Collect and Deliver run once each.
type Collector struct {
	calls  *queue.Queue[Call]
	sights *queue.Queue[sight] // apart from calls, which must not crowd them out
	awake  atomic.Bool
	wake   chan struct{}
	missed *xsync.Map[string, *atomic.Int64] // by type: observations that found their queue full

	worker  worker
	outbox  outbox
	sealed  chan batch // from the worker to the outbox; closed when the worker has ended
	closing sync.Once
	metrics
}

const (
	queuedCalls  = 1 << 13
	queuedSights = 1 << 12
)

// New returns a collector, with what an earlier start has left in Config.Dir.
func New(cfg Config) *Collector {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	c := &Collector{calls: queue.New[Call](queuedCalls), sights: queue.New[sight](queuedSights), wake: make(chan struct{}, 1),
		missed: xsync.NewMap[string, *atomic.Int64](), sealed: make(chan batch, 64), metrics: newMetrics()}
	c.outbox.open(cfg, &c.metrics)
	c.worker.open(cfg, c)
	return c
}

// Add notes an observation whose User is a pseudonym. Count is how many it stands for; 0 means one.
// The collector keeps s.Data and s.Amounts.
func (c *Collector) Add(s order.GatewaySignal) { c.AddFor("", s) }

// AddFor is Add with the name of the end user, which the collector replaces by its pseudonym.
func (c *Collector) AddFor(user string, s order.GatewaySignal) {
	if c == nil || order.ReservedOrg(s.Org) {
		return
	}
	s.Count = max(s.Count, 1)
	if !c.sights.Add(&sight{s, user, time.Now()}) {
		c.miss(s.Type, s.Count)
	}
	c.rouse()
}

// Ended notes a call. Its strings must not be changed afterwards.
func (c *Collector) Ended(call *Call) {
	if c == nil || order.ReservedOrg(call.Org) {
		return
	}
	if !c.calls.Add(call) {
		c.miss(signaltype.TrafficCalls, 1)
	}
	c.rouse()
}

func (c *Collector) miss(kind string, count int64) {
	n, _ := c.missed.LoadOrCompute(kind, func() (*atomic.Int64, bool) { return new(atomic.Int64), false })
	n.Add(count)
}

func (c *Collector) rouse() {
	if !c.awake.Load() && c.awake.CompareAndSwap(false, true) {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

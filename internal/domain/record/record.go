// Package record stores the calls that a gateway has recently decided. From them it computes
// the effect of a correction before it is applied, lists calls and their callers, and counts how
// calls ended over time.
//
// Guarantees:
//   - Storage is bounded: at most Config.Requests records of 152 bytes, a response ID, a version and on average 384 bytes for
//     the session and tools, none older than Config.Keep, 32 MiB for what records have in common, and 9 MiB for counts over time. The
//     oldest records and counts are deleted first. Calls that could not be recorded are counted as lost.
//   - Records that leave memory stay in files for searches and exports, within Config.Disk and Config.Keep.
//     A search reads them within a budget of time, one file at a time, and says how far back it got.
//   - Records are pseudonymous: end users and addresses are stored only as pseudonyms (see
//     [Pseudonyms]), and no prompts, answers, tool arguments or secrets at all. Orgs, key ids, tiers and verified
//     attributes are stored as they are, since corrections and dependent systems refer to them.
//   - Requests do not wait: recording costs them one copy into a lock-free queue. A separate
//     goroutine does the slow work (pseudonyms, interning, writing to disk).
//   - A restart loses at most the last second. Of a damaged file, only what follows the damage
//     is lost.
//   - Preview uses the same code as enforcement (correction.Policy.Decide, domain/limit), once
//     for each record.
//
// All methods may be called on a nil *Recorder: it records nothing.
package record

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/conduct"
	"andon/internal/domain/legalhold"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/spend"
	"andon/internal/lib/queue"
	"andon/internal/lib/timex"
	"andon/order"
)

// Config is how much is stored, and where.
type Config struct {
	Requests int           // maximum number of calls; 1,024 to 1 Mi, default 256 Ki
	Keep     time.Duration // maximum age; default 24h
	Disk     int64         // bytes of files for the calls that have left memory
	Dir      string        // "": nothing is stored on disk
	Boot     string        // beginning of the ids of this process's calls
	Log      *slog.Logger
	Now      func() time.Time // default time.Now

	// Tariff returns the current prices of a model at a version. Costs are computed when calls are read.
	Tariff func(model, derivative, version string) spend.Tariff

	// ClassifyPrompts says which system prompts have a change, as far as that is known. It may be nil.
	ClassifyPrompts func(*order.ChangeFilter) map[order.PromptHash]bool

	Holds *legalhold.Holds // keep files beyond Keep; optional
}

// Limits and defaults of Config.
const (
	MinRequests     = 1 << 10
	MaxRequests     = 1 << 20
	DefaultRequests = 1 << 18
	DefaultKeep     = 24 * time.Hour
)

// Outcome is how a call ended.
type Outcome uint8

// The outcomes.
const (
	Served   Outcome = iota
	Fallback         // another model answered
	Refused          // by a correction, the on_stale setting or a revoked key
	Limited          // by a rate correction
	Cut              // ended while it ran
	Broken           // its client disconnected
	Failed           // the provider failed, broke off or was not reached
)

// Call is a call that has ended. Request is what was decided on, for the model that the caller
// asked for. What it refers to must not be changed afterwards.
type Call struct {
	Request       correction.Request
	Others        []string // pairs of model and version: others that the body let the provider use
	Served        string   // the model that answered instead; "": none
	ServedVersion string

	// The fine-tunes or deployments of these models, as in Request.Derivative.
	// OtherDerivatives has one for each pair in Others, or is empty.
	OtherDerivatives []string
	ServedDerivative string

	At            time.Time
	Took          time.Duration
	Added         time.Duration // from the end of its body until it was sent; 0: it was not sent
	Outcome       Outcome
	Input, Output int64 // tokens as reported by the provider or counted by the gateway; both 0: unknown
	Cached        int64 // the part of Input that the provider had cached
	CacheWrite    int64 // the part that it wrote to its cache
	ToolCalls     int64 // in the answer
	Unused        bool  // the provider refused it before a model ran
	Counts        bool  // it only counted tokens; limits count such calls separately

	Basis      spend.Basis
	Billing    Billing
	Channel    Channel
	Form       Form
	ProviderID ProviderID

	SystemPrompt order.PromptHash
	Marks        *markcheck.Check // nil: its response was not checked
	Trouble      string           // as in order.RecordedRequest

	ID          string   // Config.Boot and a number in base 36; "": the call is not listed
	TraceID     [16]byte // of its distributed trace; zero: it has none
	Name        string   // the configured model that was called
	Status      int      // HTTP status of the answer; 0: there was none
	Code        string   // of the error that the gateway answered; "" if a correction caused it
	Corrections []string // that refused, ended or changed it
	Shadows     []string // corrections in shadow mode that would have affected it

	Session  string           // its agent session; "": none
	Tools    calledtools.List // that its response called; AddWithTools sets them
	Reviewed bool             // an operator has allowed a tool call of its response

	Step *conduct.Step // passed on with the checked tools, and not recorded; nil: nobody watches them

	Hook string // the last word of the route, if the call is a check from an agent's hook; Tools then has the checked calls

	IsOnlyCounted bool // It counts as traffic but gets no row, so that a flood of such calls displaces no others.
}

// Recorder holds the recorded calls of one gateway. It is safe for concurrent use.
type Recorder struct {
	cfg   Config
	names *Pseudonyms
	queue *queue.Queue[Call]
	awake atomic.Bool
	wake  chan struct{}
	lost  atomic.Int64 // number of calls that could not be recorded

	unchecked *queue.Fair[calledtools.Caller, uncheckedCall]
	missed    missedChecks
	checking  sync.Mutex // held while a call is taken from unchecked and recorded; no request takes it

	skipsChecks atomic.Bool // FinishChecks has run out of time

	repeats calledtools.Repeats // guarded by checking

	checksBegun, checksEnded atomic.Int64

	id string // see ID

	memoryTurn, fileTurn turn // They are separate, so that a long search does not delay a question about recent calls.

	mu       sync.Mutex // held by the worker for each batch, and to create a view
	segments []*segment // oldest first; the last one is being filled
	archive  []archived // oldest first
	numbered uint64     // the highest number of a segment so far
	erasures int        // how often an erasure has rewritten an archived file
	total    int
	table    table
	activity []byte // memory for packing the activity of a call
	users    recentUsers
	addrs    [256]addrAlias // recently used pseudonyms of addresses, by their last byte
	files    *files         // nil: nothing is stored on disk
	from     time.Time      // since when all calls are listed
	deleted  bool           // earlier ones were deleted
	traffic  ended
}

const (
	queued = 1 << 13               // calls that can wait for the worker
	gather = 50 * time.Millisecond // how long the worker waits for more calls
	parts  = 32                    // number of segments when Config.Requests calls are stored
)

// New creates a Recorder, and reads the calls that are stored in Config.Dir.
func New(cfg Config, names *Pseudonyms) *Recorder {
	if cfg.Requests <= 0 {
		cfg.Requests = DefaultRequests
	}
	cfg.Requests = min(max(cfg.Requests, MinRequests), MaxRequests)
	if cfg.Keep <= 0 {
		cfg.Keep = DefaultKeep
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	r := &Recorder{cfg: cfg, names: names, queue: queue.New[Call](queued), wake: make(chan struct{}, 1),
		table: newTable(), from: cfg.Now(), traffic: newEnded(cfg.Now(), cfg.Keep)}
	r.unchecked = queue.NewFair[calledtools.Caller, uncheckedCall](maxUnchecked, turnWork)
	r.memoryTurn = make(turn, 1)
	r.fileTurn = make(turn, 1)
	if cfg.Dir != "" {
		r.open()
	}
	return r
}

// Add records a call. It never blocks: if the queue is full, the call is counted as lost.
func (r *Recorder) Add(c *Call) {
	if r == nil {
		return
	}
	if !r.queue.Add(c) {
		r.lost.Add(1)
	}
	if !r.awake.Load() && r.awake.CompareAndSwap(false, true) {
		select {
		case r.wake <- struct{}{}:
		default:
		}
	}
}

// Run processes recorded calls until ctx ends. Then it writes the rest to disk.
func (r *Recorder) Run(ctx context.Context) {
	if r == nil {
		return
	}
	idle := time.NewTicker(time.Minute) // Records expire without traffic, too.
	defer idle.Stop()
	for {
		select {
		case <-ctx.Done():
			r.addUnchecked()
			r.mu.Lock()
			defer r.mu.Unlock()
			r.drainLocked()
			r.flushLocked()
			r.keepTrafficLocked(true)
			r.closeLocked()
			return
		case <-r.wake:
		case <-idle.C:
		}
		_ = timex.Sleep(ctx, gather)
		r.awake.Store(false)
		r.mu.Lock()
		r.drainLocked()
		late := r.files.due(r.cfg.Now())
		if late {
			r.flushLocked()
			r.keepTrafficLocked(false)
		}
		again := r.files.waiting()
		r.mu.Unlock()
		if again && r.awake.CompareAndSwap(false, true) { // some rows are not on disk yet
			select {
			case r.wake <- struct{}{}:
			default:
			}
		}
	}
}

// drainLocked processes the queue.
func (r *Recorder) drainLocked() {
	for {
		c, ok := r.queue.Take()
		if !ok {
			break
		}
		r.takeLocked(&c)
	}
	r.expireLocked()
}

// takeLocked adds a call as a row.
func (r *Recorder) takeLocked(c *Call) {
	if isTraffic(c.Request.Org, c.Hook) {
		r.traffic.add(c.Name, kindOf(c.Outcome, len(c.Corrections) > 0), c.At.Add(c.Took))
		if c.Code == ResponseBlocked {
			r.traffic.fine.uncountServed(c.Name, c.At.UnixNano())
			r.traffic.coarse.uncountServed(c.Name, c.At.UnixNano())
		}
	}
	if c.IsOnlyCounted {
		return
	}
	s := r.currentLocked()
	at, ok := r.table.intern(s, c)
	if !ok {
		r.lost.Add(1)
		return
	}
	x := r.rowLocked(c, at)
	r.activity = s.packActivity(r.activity, c)
	s.setTexts(&x, c.ProviderID.bytes(), r.activity, c.Billing.bytes())
	s.rows = append(s.rows, x)
	r.total++
	if len(s.rows) == cap(s.rows) {
		r.sealLocked(s)
	}
}

// currentLocked returns the segment that is being filled.
func (r *Recorder) currentLocked() *segment {
	if n := len(r.segments); n > 0 && !r.segments[n-1].sealed {
		return r.segments[n-1]
	}
	s := newSegment(r.cfg.Requests / parts)
	r.numbered++
	s.boot, s.file = r.cfg.Boot, r.numbered
	r.segments = append(r.segments, s)
	return s
}

func (r *Recorder) sealLocked(s *segment) {
	s.sealed, s.places = true, nil
	for r.total > r.cfg.Requests-cap(s.rows) { // makes space for the next one
		r.dropLocked()
	}
}

// expireLocked deletes segments that are too old.
func (r *Recorder) expireLocked() {
	oldest := r.cfg.Now().Add(-r.cfg.Keep).UnixNano()
	for len(r.segments) > 1 && r.segments[0].newest() < oldest {
		r.dropLocked()
	}
	r.pruneArchiveLocked(oldest)
}

func (r *Recorder) dropLocked() {
	s := r.segments[0]
	r.archiveLocked(s)
	r.segments = r.segments[1:]
	r.total -= len(s.rows)
	r.deleted, r.from = true, latest(r.from, s)
	r.table.release(s)
}

// Len returns the number of recorded calls.
func (r *Recorder) Len() int {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.total
}

// view returns the current segments. Their contents no longer change.
func (r *Recorder) view() []segment {
	r.awaitChecks()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.viewLocked()
}

func (r *Recorder) viewLocked() []segment {
	r.drainLocked()
	v := make([]segment, 0, len(r.segments))
	for _, s := range r.segments {
		v = append(v, segment{rows: s.rows[:len(s.rows):len(s.rows)], profiles: s.profiles[:len(s.profiles):len(s.profiles)], ids: s.ids, boot: s.boot, file: s.file})
	}
	return v
}

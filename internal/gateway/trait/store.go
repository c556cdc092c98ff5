// Package trait stores the traits that a gateway's callers can have in common, and finds related callers by them.
// Traits are filter matches, tools, networks, verified attributes, use cases, and fingerprints of prompts (see
// package mark). It also tells the control plane who has sent which prompt, for the count of campaigns.
//
// Guarantees:
//   - Requests never wait. Adding one costs a copy into a lock-free queue and a copy of its body. A separate
//     goroutine does the rest.
//   - Reading prompts takes a bounded share of the processors. Beyond that share, prompts are skipped, and those that
//     a filter or the provider objected to are skipped last. Results say how many were skipped.
//   - Config.Requests bounds the use of memory and disk. The callers that have been inactive longest are deleted
//     first, and results say since when the store knows all callers.
//   - No prompt and no IP address is written to disk. A user's name is written only if a filter, a correction or the
//     provider has objected to one of the user's requests. All files are encrypted.
//   - A restart loses at most the last second. If a file is damaged, only the data after the damage is lost.
//
// All methods may be called on a nil *Store, which stores nothing.
package trait

import (
	"context"
	"log/slog"
	"math/bits"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/legalhold"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/lib/mark"
	"andon/internal/lib/queue"
	"andon/internal/wire/turns"
	"andon/order"
)

// Config says how much a Store keeps, and where.
type Config struct {
	// Requests is the size of the gateway's request history. For each request, the store may use 512 bytes for
	// callers and 256 bytes for fingerprints.
	Requests int
	// KeepPrompts is how long fingerprints are kept at most. If it is 0, bodies are not read.
	KeepPrompts time.Duration
	Dir         string
	Pseudonyms  *record.Pseudonyms
	Log         *slog.Logger
	Now         func() time.Time
	Holds       *legalhold.Holds // Holds gets the legal holds from the terms, and may be nil.

	// Recorded returns the request with an ID, or nil if the gateway does not know it.
	Recorded func(id string) *order.RecordedRequest
	// Reaching returns the corrections on callers that currently apply to a request. If the request names no model,
	// it returns those for any model.
	Reaching func(q *correction.Request) []string

	// Erase removes users from the request history. It is called before their erasure counts as complete, and may be
	// nil.
	Erase func(users order.ErasedUsers)
}

// Call is a request that has ended. The values that it refers to must not be changed afterwards.
type Call struct {
	ID        string
	Request   *correction.Request
	Model     string // Model is the model that the caller asked for.
	End       time.Time
	Took      time.Duration // Took is the time from the start of the request until End.
	Filters   []string      // Filters has the IDs of the filters that matched.
	Category  string        // Category is the provider's reason for a refusal, or "".
	StoppedBy []string      // StoppedBy lists the corrections that refused or ended the request.
	NotServed bool
	Marks     *markcheck.Check // Marks is nil if the response is not checked.
	Prompt    *Prompt          // Prompt comes from Ahead, and is valid for one Call. It is nil if Add gets the body.
}

// isFlagged reports whether a filter or the provider has objected to the request.
func (c *Call) isFlagged() bool { return len(c.Filters) > 0 || c.Category != "" }

// Body is the JSON of a request. The zero value is for a request without a prompt.
type Body struct {
	JSON    []byte
	Outline []turns.Message // Outline has the positions of the messages, if the request's reader has listed them.
}

// queuedCall is a request in the queue.
type queuedCall struct {
	Call
	body *Body // body is nil if there is no body to read.
}

// Prompt is what remains of a body that was read before its request ended. Store.drainMu guards its fields.
type Prompt struct {
	body   *Body  // body is nil once the body has been read.
	key    string // key is the ID of the key of the marks, or "" if the body was skipped.
	marks  []mark.Mark
	called []string // called holds the tools that were called last.
}

// Store holds the traits of one gateway's callers. It is safe for concurrent use.
type Store struct {
	cfg   Config
	queue *queue.Queue[queuedCall]

	budget    atomic.Int64 // budget is the remaining budget for reading bodies. See estimateCost.
	lost      atomic.Int64 // lost counts the requests for which the queue had no room.
	skipped   atomic.Int64 // skipped counts the requests whose bodies were skipped.
	skippedAt atomic.Int64 // skippedAt is when a body was last skipped, in Unix milliseconds.

	loadOnce sync.Once
	drainMu  sync.Mutex // drainMu is held while the queue is drained, and guards scratch.
	scratch  scratchSpace
	shards   [shardCount]shard
	prompts  promptLog
	senders  senderLog
	terms    atomic.Pointer[terms]
	disk     disk
}

const (
	queueSize     = 1 << 13
	drainInterval = 50 * time.Millisecond

	// These constants define the budget for reading bodies. One unit takes about 7 ns, so budgetPerSecond is 2% of a
	// processor.
	budgetPerSecond = 3 << 20  // Each processor adds this much.
	maxBudget       = 24 << 20 // At most this much is saved up.
	flaggedReserve  = 4 << 20  // Only flagged requests may use this last part of the budget.
	maxBodyBytes    = 4 << 20  // Larger bodies are not read.
)

// estimateCost returns how much of the budget it takes at most to read a body of this size.
func estimateCost(body int) int64 { return int64(400 + min(body, mark.MaxText) + body/4) }

// New creates a store. The store reads its files when it is first used.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, queue: queue.New[queuedCall](queueSize)}
	s.budget.Store(maxBudget)
	s.prompts.capacity = 256 * cfg.Requests
	for i := range s.shards {
		s.shards[i] = shard{callers: map[uint64]*caller{}, capacity: 512 * cfg.Requests / shardCount}
	}
	return s
}

// bodyBuffers holds buffers for copies of bodies, by the logarithm of their size.
var bodyBuffers [32]sync.Pool

// sparePrompts holds the results of Ahead whose requests have been stored, so that a stream allocates none.
var sparePrompts = sync.Pool{New: func() any { return new(Prompt) }}

// Add stores a request, and copies its body. Add never blocks.
func (s *Store) Add(c Call, body Body) {
	if s == nil {
		return
	}
	call := queuedCall{Call: c}
	if len(body.JSON) > 0 && s.cfg.KeepPrompts > 0 {
		call.body = s.copyBody(body, c.isFlagged())
		if call.body == nil {
			s.countSkipped(c.End)
		}
	}
	if !s.queue.Add(&call) {
		s.lost.Add(1)
		s.skippedAt.Store(c.End.UnixMilli())
	}
}

// Ahead takes the body of a request that is still running, so that a long stream does not have to keep it. Put the
// result in the Call that you pass to Add at the end. flagged means that a filter has matched. Ahead never blocks.
func (s *Store) Ahead(body Body, flagged bool) *Prompt {
	if s == nil || s.cfg.KeepPrompts == 0 {
		return nil
	}
	p := sparePrompts.Get().(*Prompt)
	*p = Prompt{body: s.copyBody(body, flagged), marks: p.marks[:0], called: p.called[:0]}
	s.queue.Add(&queuedCall{Prompt: p}) // If the queue is full, the body is read when the request ends.
	return p
}

// copyBody returns a copy of a body, or nil if the budget does not allow reading it.
func (s *Store) copyBody(body Body, flagged bool) *Body {
	need := estimateCost(len(body.JSON))
	if left := s.budget.Load() - need; left < 0 || left < flaggedReserve && !flagged || len(body.JSON) > maxBodyBytes {
		return nil
	}
	s.budget.Add(-need)
	size := bits.Len(uint(len(body.JSON)))
	b, _ := bodyBuffers[size].Get().(*Body)
	if b == nil {
		b = &Body{JSON: make([]byte, 0, 1<<size)}
	}
	b.JSON = append(b.JSON[:0], body.JSON...)
	b.Outline = append(b.Outline[:0], body.Outline...)
	return b
}

func (s *Store) countSkipped(at time.Time) {
	s.skipped.Add(1)
	s.skippedAt.Store(at.UnixMilli())
}

// Run processes requests until ctx ends, and then writes the remaining changes to disk.
func (s *Store) Run(ctx context.Context) {
	if s == nil {
		return
	}
	var writer sync.WaitGroup // A separate goroutine writes, so that a slow disk does not delay the queue.
	ctx, stop := context.WithCancel(ctx)
	defer writer.Wait()
	defer stop()
	s.drainQueue()
	writer.Go(func() {
		runEvery(ctx, time.Second, s.writeFiles)
		s.drainQueue()
		s.writeFiles()
	})
	refill := int64(float64(budgetPerSecond*runtime.GOMAXPROCS(0)) * drainInterval.Seconds())
	runEvery(ctx, drainInterval, func() {
		s.drainQueue()
		s.budget.Add(min(refill, maxBudget-s.budget.Load()))
	})
}

func runEvery(ctx context.Context, d time.Duration, do func()) {
	t := time.NewTicker(d)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			do()
		}
	}
}

// drainQueue processes the requests that are in the queue.
func (s *Store) drainQueue() {
	s.loadOnce.Do(s.loadFiles)
	s.drainMu.Lock()
	defer s.drainMu.Unlock()
	defer func() { clear(s.scratch.users) }()
	for range queueSize { // The bound ends the loop even if requests keep arriving.
		call, ok := s.queue.Take()
		if !ok {
			return
		}
		wasReadAhead := call.Prompt != nil
		if wasReadAhead {
			s.fingerprintBody(call.Prompt)
		} else if call.body != nil {
			call.Prompt = &s.scratch.prompt
			call.Prompt.body = call.body
			s.fingerprintBody(call.Prompt)
		}
		if call.Request != nil {
			s.logSender(&call, s.storeTraits(&call))
			if wasReadAhead {
				sparePrompts.Put(call.Prompt)
			}
		}
	}
}

// maskToNetwork returns the /24 or /48 network by which addresses are compared.
func maskToNetwork(a netip.Addr) netip.Prefix {
	bits := 48
	if a.Is4() {
		bits = 24
	}
	p, _ := a.Prefix(bits) // This cannot fail, because the length fits the address family.
	return p
}

// Package trait stores what a gateway's callers can have in common, and finds the callers that
// share it: filters that matched, tools, networks, verified attributes, uses, and fingerprints of
// prompts (package mark).
//
// Guarantees:
//   - Calls do not wait. Adding one costs a copy into a lock-free queue, and a copy of its body;
//     a separate goroutine does the rest.
//   - Reading prompts takes a bounded share of the processors. Beyond it prompts are skipped,
//     those of calls that a filter or the provider objected to last. Answers say how many.
//   - Memory and disk are bounded by Config.Requests. The callers that have been silent longest
//     are deleted first, and answers say since when the store knows all of them.
//   - No prompt and no address is written to disk. A user's name is written only if a filter, a
//     correction or the provider has objected to one of the user's calls. All files are encrypted.
//   - A restart loses at most the last second. Of a damaged file, only what follows the damage is
//     lost.
//
// All methods may be called on a nil *Store: it stores nothing.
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
	"andon/internal/gateway/queue"
	"andon/internal/gateway/record"
	"andon/internal/lib/mark"
	"andon/order"
)

// Config is how much is stored, and where.
type Config struct {
	Requests    int           // the size of the gateway's record: callers get 512 bytes for each, fingerprints 256
	KeepPrompts time.Duration // the longest that fingerprints are kept; 0: bodies are not read
	Dir         string
	Pseudonyms  *record.Pseudonyms
	Log         *slog.Logger
	Now         func() time.Time

	// Recorded returns a call by its id; nil if the gateway does not know it.
	Recorded func(id string) *order.RecordedRequest
	// Reaching returns the corrections on callers that reach a request now; for any model if the
	// request names none.
	Reaching func(q *correction.Request) []string

	// Signal reports a campaign. It may be nil.
	Signal func(order.GatewaySignal)

	// Erase removes users from the request history, before their erasure counts as done. It may be nil.
	Erase func(users map[uint64]bool)
}

// Call is a call that has ended. What it refers to must not be changed afterwards.
type Call struct {
	ID        string
	Request   *correction.Request
	Model     string // that the caller asked for
	End       time.Time
	Took      time.Duration // until End
	Filters   []string      // ids of the filters that matched
	Category  string        // why the provider refused it; "": it did not
	StoppedBy []string      // the corrections that refused or ended it
	NotServed bool
	Prompt    *Prompt // from Ahead; nil: Add gets the body
}

// flagged reports whether a filter or the provider has objected to the call.
func (c *Call) flagged() bool { return len(c.Filters) > 0 || c.Category != "" }

// waiting is a call in the queue.
type waiting struct {
	Call
	body *[]byte // nil: it is not to be read
}

// Prompt is what is left of a body that was read before its call ended. Its fields are guarded by Store.work.
type Prompt struct {
	body   *[]byte // nil once it is read
	key    string  // of the marks; "": the body was skipped
	marks  []mark.Mark
	called []string
}

// Store holds the traits of one gateway's callers. It is safe for concurrent use.
type Store struct {
	cfg   Config
	queue *queue.Queue[waiting]

	budget     atomic.Int64 // for reading bodies; see cost
	lost       atomic.Int64 // calls for which the queue had no room
	unmarked   atomic.Int64 // calls whose bodies were skipped
	unmarkedAt atomic.Int64 // the last of them, Unix ms

	open      sync.Once
	work      sync.Mutex // held while the queue is drained; guards reader
	reader    reader
	shards    [shards]shard
	prompts   prompts
	campaigns campaigns
	terms     atomic.Pointer[terms]
	disk      disk
}

const (
	queued = 1 << 13               // calls that can wait
	gather = 50 * time.Millisecond // between two looks at the queue

	// The budget for reading bodies. A unit takes about 7 ns, so that perSecond is 2 % of a processor.
	perSecond = 3 << 20  // for each processor
	burst     = 24 << 20 // the most that is saved up
	reserve   = 4 << 20  // of it, only for flagged calls
	maxBody   = 4 << 20  // bytes; larger bodies are not read
)

// cost returns what reading a body takes from the budget.
func cost(body int) int64 { return int64(400 + min(body, mark.MaxText) + body/4) }

// New creates a store. It reads its files when it is first used.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, queue: queue.New[waiting](queued)}
	s.budget.Store(burst)
	s.prompts.room = 256 * cfg.Requests
	for i := range s.shards {
		s.shards[i] = shard{callers: map[uint64]*caller{}, room: 512 * cfg.Requests / shards}
	}
	return s
}

// bodies holds buffers for copies of bodies, by the logarithm of their size.
var bodies [32]sync.Pool

// Add stores a call. body is its JSON, which is copied; nil if it has no prompt. Add never blocks.
func (s *Store) Add(c Call, body []byte) {
	if s == nil {
		return
	}
	w := waiting{Call: c}
	if len(body) > 0 && s.cfg.KeepPrompts > 0 {
		if w.body = s.copyOf(body, c.flagged()); w.body == nil {
			s.skipped(c.End)
		}
	}
	if !s.queue.Add(&w) {
		s.lost.Add(1)
	}
}

// Ahead takes the body of a call that goes on, so that a long stream need not hold it. The result
// belongs in the Call that Add gets at the end. flagged says that a filter has matched. Ahead never blocks.
func (s *Store) Ahead(body []byte, flagged bool) *Prompt {
	if s == nil || s.cfg.KeepPrompts == 0 {
		return nil
	}
	p := &Prompt{body: s.copyOf(body, flagged)}
	s.queue.Add(&waiting{Call: Call{Prompt: p}}) // if there is no room, it is read at the end
	return p
}

// copyOf copies a body if the budget has room for it.
func (s *Store) copyOf(body []byte, flagged bool) *[]byte {
	need := cost(len(body))
	if left := s.budget.Load() - need; left < 0 || left < reserve && !flagged || len(body) > maxBody {
		return nil
	}
	s.budget.Add(-need)
	size := bits.Len(uint(len(body)))
	b, _ := bodies[size].Get().(*[]byte)
	if b == nil {
		b = new([]byte)
		*b = make([]byte, 0, 1<<size)
	}
	*b = append((*b)[:0], body...)
	return b
}

func (s *Store) skipped(at time.Time) {
	s.unmarked.Add(1)
	s.unmarkedAt.Store(at.UnixMilli())
}

// Run processes calls until ctx ends. Then it writes the rest to disk.
func (s *Store) Run(ctx context.Context) {
	if s == nil {
		return
	}
	var writer sync.WaitGroup // a slow disk does not delay the queue
	ctx, stop := context.WithCancel(ctx)
	defer writer.Wait()
	defer stop()
	s.drain()
	writer.Go(func() {
		every(ctx, time.Second, s.write)
		s.drain()
		s.write()
	})
	refill := int64(float64(perSecond*runtime.GOMAXPROCS(0)) * gather.Seconds())
	every(ctx, gather, func() {
		s.drain()
		s.budget.Add(min(refill, burst-s.budget.Load()))
	})
}

func every(ctx context.Context, d time.Duration, do func()) {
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

// drain processes the calls that are in the queue.
func (s *Store) drain() {
	s.open.Do(s.load)
	s.work.Lock()
	defer s.work.Unlock()
	defer func() { clear(s.reader.users) }()
	for range queued { // it ends even if calls keep coming
		w, ok := s.queue.Take()
		if !ok {
			return
		}
		if w.Prompt != nil {
			s.read(w.Prompt)
		} else if w.body != nil {
			w.Prompt = &s.reader.prompt
			w.Prompt.body = w.body
			s.read(w.Prompt)
		}
		if w.Request != nil {
			s.detectCampaign(&w, s.storeTraits(&w))
		}
	}
}

// networkOf returns the network by which addresses are compared.
func networkOf(a netip.Addr) netip.Prefix {
	bits := 48
	if a.Is4() {
		bits = 24
	}
	p, _ := a.Prefix(bits) // cannot fail: the length fits the family
	return p
}

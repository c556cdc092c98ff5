package transcript

import (
	"encoding/binary"
	"strings"
	"sync"
	"time"

	"andon/internal/domain/record"
	"andon/internal/wire/step"
	"andon/order"
)

// Origin says whose request a record is. Its values must not change after Add.
type Origin struct {
	Org     string
	Session string   // "": the request is a session of its own
	Within  []string // the other sessions that the request belongs to, its parent first
	Key     string
	Users   []uint64 // pseudonyms
}

// Facts is what is recorded about a request besides its text.
type Facts struct {
	ID      string
	Attempt int // counts the responses that were withheld before another model answered
	At      time.Time
	Outcome record.Outcome
	Model   string // as the caller asked for it
	Path    string // escaped, without the query; "" for a check
	Hook    string // "": it is not a hook's check
	Tokens  order.TranscriptTokens

	IsRunning bool // its response has begun, and no record of its end has followed
	IsPartial bool // the request does not repeat the earlier turns of its conversation
	IsUnread  bool // it is a check that was refused before its text was read
}

// queued is a record that waits for the worker.
type queued struct {
	origin   Origin
	facts    Facts
	body     *buffer // nil: an earlier record has it
	response *Capture
	size     int64
}

// Add queues a record, or drops it if the queue is full. It copies body, and takes over response. Both may be nil.
// Records with the same ID and attempt are read as one request, with the facts of the last one.
func (s *Store) Add(origin Origin, facts Facts, body []byte, response *Capture) {
	if origin.Session == "" {
		origin.Session = facts.ID
	}
	q := &queued{origin: origin, facts: facts, response: response, size: int64(len(body) + response.size())}
	if s.queuedBytes.Add(q.size) > maxQueueBytes {
		s.dropQueued(q)
		return
	}
	if len(body) > 0 {
		q.body = borrowBuffer(&bodyBuffers)
		q.body.data = append(q.body.data, body...)
	}
	select {
	case s.queue <- q:
		s.wakeWorker()
	default:
		s.dropQueued(q)
	}
}

func (s *Store) wakeWorker() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Store) dropQueued(q *queued) {
	s.release(q)
	s.dropCounter.WithLabelValues(causeQueue).Inc()
	select {
	case s.dropped <- newDrop(&q.origin, causeQueue, 1):
	default:
		s.unnamed.Add(1)
	}
	s.wakeWorker()
}

// release frees the memory of a record.
func (s *Store) release(q *queued) {
	s.queuedBytes.Add(-q.size)
	q.body.giveBack(&bodyBuffers)
	if q.response != nil {
		q.response.unread.giveBack(&eventBuffers)
	}
}

type buffer struct{ data []byte }

var bodyBuffers, eventBuffers sync.Pool

func borrowBuffer(pool *sync.Pool) *buffer {
	if b, ok := pool.Get().(*buffer); ok {
		return b
	}
	return new(buffer)
}

// giveBack offers a buffer for reuse. b may be nil.
func (b *buffer) giveBack(pool *sync.Pool) {
	const maxReused = 1 << 20
	if b != nil && cap(b.data) <= maxReused {
		b.data = b.data[:0]
		pool.Put(b)
	}
}

const (
	maxUnreadBytes   = 64 << 10 // of events that are left to the worker
	maxResponseBytes = 64 << 20 // of all events of a response
)

// Capture collects a response. The worker reads it, except that a long stream is reduced to its text on the way,
// because its events take many times as much memory. The zero value is ready. It is not safe for concurrent use.
type Capture struct {
	unread       *buffer // events, each after its length
	reader       step.Response
	bytes        int
	isIncomplete bool
	steps        []step.Step // instead of events; see CaptureSteps
}

// CaptureSteps returns a Capture with a copy of a response that has been read already. Do not call its Add.
func CaptureSteps(steps []step.Step) *Capture {
	c := new(Capture)
	for _, s := range steps {
		c.steps = append(c.steps, step.Step{Kind: s.Kind, Tool: strings.Clone(s.Tool), Text: strings.Clone(s.Text), ID: strings.Clone(s.ID)})
		c.bytes += len(s.Text)
	}
	return c
}

// Add copies a whole response, or the data of one event.
func (c *Capture) Add(data []byte) {
	if c.isIncomplete || c.bytes+len(data) > maxResponseBytes {
		c.MarkIncomplete()
		return
	}
	if c.unread == nil {
		c.unread = borrowBuffer(&eventBuffers)
	}
	if len(c.unread.data) > maxUnreadBytes {
		c.readEvents()
	}
	c.bytes += len(data)
	c.unread.data = binary.LittleEndian.AppendUint32(c.unread.data, uint32(len(data)))
	c.unread.data = append(c.unread.data, data...)
}

// MarkIncomplete notes that the response is too large to be recorded completely.
func (c *Capture) MarkIncomplete() { c.isIncomplete = true }

func (c *Capture) readEvents() {
	joiner := deltaJoiner{reader: &c.reader}
	for rest := c.unread.data; len(rest) > 0; {
		end := 4 + binary.LittleEndian.Uint32(rest)
		joiner.add(rest[4:end:end])
		rest = rest[end:]
	}
	joiner.flush()
	c.unread.data = c.unread.data[:0]
}

// listSteps returns the steps of the response. c may be nil.
func (c *Capture) listSteps() []step.Step {
	if c == nil {
		return nil
	}
	if c.unread == nil {
		return c.steps
	}
	c.readEvents()
	return c.reader.Steps()
}

// HasEvents reports whether anything was added. c may be nil.
func (c *Capture) HasEvents() bool { return c.size() > 0 }

// size returns an upper bound of the text that c holds. c may be nil.
func (c *Capture) size() int {
	if c == nil {
		return 0
	}
	return c.bytes
}

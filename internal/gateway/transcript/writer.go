package transcript

import (
	"crypto/cipher"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	maxOpenSegments = 8192
	maxRemembered   = 1 << 19  // hashes of all open segments
	maxSegmentBytes = 32 << 20 // before compression; a longer session goes on in another segment
	maxPendingBytes = 1 << 20  // of a segment's records that wait for their frame
	maxIdle         = 2 * time.Hour
)

// writer appends records to segments. Store.work guards it.
type writer struct {
	store      *Store
	compressor *zstd.Encoder
	nextNumber uint64
	splitter   splitter
	open       map[string]*openSegment // by origin
	pending    []*openSegment
	remembered int
	warnedAt   time.Time

	compressed, frame []byte
}

// openSegment is a segment that can take more records.
type openSegment struct {
	*segment
	origin string
	aead   cipher.AEAD
	start  []byte // of its file, until that exists

	seen       map[position]sighting
	bySent     map[pieceKey]int // the numbers of messages, by what callers have sent
	byStored   map[pieceKey]int // and by what was stored
	remembered int
	plainBytes int
	began      time.Duration // uptime

	batch    batch // the records that are not written yet
	requests int   // among them
	counters counterRange
}

// pieceKey identifies the content of a piece.
type pieceKey struct {
	member, value uint64
	isElement     bool
}

func newWriter(s *Store, firstNumber uint64) writer {
	return writer{store: s, compressor: newCompressor(), nextNumber: firstNumber, splitter: splitter{seed: maphash.MakeSeed()}, open: map[string]*openSegment{}}
}

// add encodes a record for the next frame of its segment.
func (w *writer) add(q *queued) {
	s := w.store
	defer s.release(q)
	cause := causeError // It stays if the record causes a panic.
	defer func() {
		if cause != "" {
			s.noteDropped(&q.origin, cause, 1)
		}
	}()
	if s.isDiskFull.Load() {
		cause = causeDisk
		return
	}
	o := w.findSegment(q)
	if o.requests == 0 {
		w.pending = append(w.pending, o)
	}
	r := storedRequest{Facts: q.facts, received: redactSteps(q.response.listSteps())}
	r.lacksResponse = q.response != nil && q.response.isIncomplete
	if q.body != nil {
		r.sent, r.lacksRequest = w.addMessages(o, q.body.data)
	}
	o.batch.records.putRequest(&r)
	o.requests++
	o.counters.add(r.ID, s.cfg.Boot)
	cause = ""
	if o.batch.countBytes() > maxPendingBytes {
		w.write(o)
	}
}

// addMessages encodes the messages of a body that the segment lacks, and returns the numbers of all.
func (w *writer) addMessages(o *openSegment, body []byte) (numbers []int, isUnreadable bool) {
	seed := w.splitter.seed
	pieces, ok := w.splitter.split(body, o.seen)
	numbers = make([]int, 0, len(pieces))
	for _, p := range pieces {
		if len(p.value) == 0 {
			continue
		}
		key := pieceKey{maphash.Bytes(seed, p.member), p.hash, p.isElement}
		number, isKnown := o.bySent[key]
		if !isKnown {
			m, err := newMessage(p)
			if err != nil {
				ok = false
				continue
			}
			number = o.addMessage(m, pieceKey{key.member, maphash.String(seed, m.value), p.isElement})
			o.bySent[key] = number
		}
		numbers = append(numbers, number)
	}
	remembered := len(o.seen) + len(o.bySent) + len(o.byStored)
	w.remembered += remembered - o.remembered
	o.remembered = remembered
	return numbers, !ok
}

// addMessage returns the number of a message, which it encodes unless the segment has an equal one.
func (o *openSegment) addMessage(m *Message, key pieceKey) int {
	number, isStored := o.byStored[key]
	if !isStored {
		number = len(o.byStored)
		o.byStored[key] = number
		redactMessage(m)
		o.batch.putMessage(number, m)
	}
	return number
}

// findSegment returns the segment for a record, and begins one if there is none with room.
func (w *writer) findSegment(q *queued) *openSegment {
	s := w.store
	origin := fmt.Sprintf("%q %q %q %q %x", q.origin.Org, q.origin.Session, q.origin.Within, q.origin.Key, q.origin.Users)
	if o := w.open[origin]; o != nil {
		hasRoom := o.plainBytes < maxSegmentBytes && o.size < s.cfg.Disk/4 && s.cfg.Uptime()-o.began < s.cfg.Keep
		if hasRoom && o.remembered < maxRemembered/2 {
			return o
		}
		w.close(o)
	}
	if len(w.open) >= maxOpenSegments || w.remembered >= maxRemembered {
		w.closeOlderHalf()
	}
	h := header{Origin: q.origin, Boot: s.cfg.Boot, Began: q.facts.At.UnixNano()}
	s.mu.Lock()
	h.Continues = s.index.sessions[h.name()] != nil
	s.mu.Unlock()
	o := &openSegment{
		segment:  &segment{number: w.nextNumber, header: h, written: s.cfg.Uptime()},
		origin:   origin,
		seen:     map[position]sighting{},
		bySent:   map[pieceKey]int{},
		byStored: map[pieceKey]int{},
		began:    s.cfg.Uptime(),
	}
	o.aead, o.start = s.beginFile(&h)
	w.nextNumber++
	w.open[origin] = o
	return o
}

// writePending writes a frame for each segment that has new records.
func (w *writer) writePending() {
	for _, o := range w.pending {
		w.write(o)
	}
	clear(w.pending)
	w.pending = w.pending[:0]
	if max(cap(w.frame), cap(w.compressed)) > 2*maxPendingBytes {
		w.frame = nil
		w.compressed = nil
	}
}

// write appends a segment's new records to its file.
func (w *writer) write(o *openSegment) {
	if o.requests == 0 {
		return
	}
	s := w.store
	requests := o.requests
	isNew := o.start != nil
	w.compressed = appendCompressed(w.compressed[:0], w.compressor, &o.batch)
	w.frame = append(w.frame[:0], o.start...)
	w.frame = appendFrame(w.frame, o.aead, o.size+int64(len(o.start)), w.compressed)
	o.plainBytes += o.batch.countBytes()
	o.batch = batch{}
	o.requests = 0
	o.start = nil
	err := appendToFile(s.locateFile(o.number), w.frame, isNew)
	if err != nil {
		w.abandon(o, isNew, err)
		s.noteDropped(&o.Origin, causeDisk, requests)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if isNew {
		s.index.add(o.segment)
	}
	s.index.grow(o.segment, int64(len(w.frame)))
	o.last = s.cfg.Now().Round(0)
	o.written = s.cfg.Uptime()
	o.requestIDs = o.counters
}

// abandon closes a segment after a failed write, because later records could refer to the lost ones.
func (w *writer) abandon(o *openSegment, isNew bool, err error) {
	w.forget(o)
	w.store.undoWrite(o.segment, isNew, err)
	if time.Since(w.warnedAt) > time.Minute {
		w.warnedAt = time.Now()
		w.store.cfg.Log.Error("cannot write transcripts, so requests are not recorded", "error", err)
	}
}

func (w *writer) close(o *openSegment) {
	w.write(o)
	w.forget(o)
}

func (w *writer) forget(o *openSegment) {
	if w.open[o.origin] == o {
		delete(w.open, o.origin)
		w.remembered -= o.remembered
	}
}

// closeWhere closes the segments that meet a condition.
func (w *writer) closeWhere(condition func(*segment) bool) {
	for _, o := range w.open {
		if condition(o.segment) {
			w.close(o)
		}
	}
}

// closeOlderHalf frees memory. It spares sessions with several requests if it can, since they are likely to go on.
func (w *writer) closeOlderHalf() {
	w.writePending()
	w.closeWhere(func(g *segment) bool { return g.requestIDs.low == g.requestIDs.high })
	now := w.store.cfg.Uptime()
	for idle := maxIdle; len(w.open) > maxOpenSegments/2 || w.remembered > maxRemembered/2; idle /= 2 {
		w.closeWhere(func(g *segment) bool { return now-g.written >= idle })
	}
}

package trait

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync"

	"andon/internal/lib/mark"
)

// prompt is the fingerprint of one request's prompt.
type prompt struct {
	caller, user uint64
	at           int64  // at is when the request ended, in Unix milliseconds.
	request      uint16 // See tagRequest. It is 0 in the files of earlier releases.
	flagged      bool
	marks        []byte // Each mark has mark.Places bytes.
}

// tagRequest returns a number that distinguishes the requests of one caller that end in the same millisecond. It is
// never 0.
func tagRequest(id string) uint16 { return uint16(extendHash(0, id)%0xffff) + 1 }

func (p *prompt) countMarks() int         { return len(p.marks) / mark.Places }
func (p *prompt) markAt(i int) *mark.Mark { return (*mark.Mark)(p.marks[i*mark.Places:]) }

// promptHeaderBytes is the size of a stored prompt without its marks. The header has the caller and the user (8 bytes
// each), the time (6), the request (2), and one byte with the number of marks, whose top bit means flagged.
const promptHeaderBytes = 25

func (p *prompt) appendHeader(b []byte, marks int) []byte {
	le := binary.LittleEndian
	if p.flagged {
		marks |= 0x80
	}
	b = le.AppendUint64(b, p.caller)
	b = le.AppendUint64(b, p.user)
	b = le.AppendUint64(b, uint64(p.at)|uint64(p.request)<<48)
	return append(b, byte(marks))
}

// decodePrompts iterates over the prompts that are stored in data. Each prompt is valid only until the next one.
func decodePrompts(data []byte) iter.Seq[*prompt] {
	return func(yield func(*prompt) bool) {
		le := binary.LittleEndian
		var p prompt
		for len(data) >= promptHeaderBytes {
			end := promptHeaderBytes + int(data[24]&0x7f)*mark.Places
			if end > len(data) {
				return
			}
			p = prompt{
				caller:  le.Uint64(data),
				user:    le.Uint64(data[8:]),
				at:      int64(le.Uint64(data[16:]) << 16 >> 16),
				request: le.Uint16(data[22:]),
				flagged: data[24]&0x80 != 0,
				marks:   data[promptHeaderBytes:end],
			}
			data = data[end:]
			if !yield(&p) {
				return
			}
		}
	}
}

// segment holds the prompts of at most an hour that share one key. Its data is only ever appended to or replaced, so
// a copy of the slice can be read without a lock.
type segment struct {
	number      uint64 // number is the number in the name of its file.
	key         string
	data        []byte
	first, last int64 // Both are in Unix milliseconds.
	written     int   // The file has this many bytes of data. -1 means that it must be rewritten.
	full        bool
}

const (
	segmentCount = 32       // A full log has about this many segments.
	segmentSpan  = 3600_000 // segmentSpan is an hour in milliseconds.
)

// promptLog holds the fingerprints of recent requests. The oldest are deleted first.
type promptLog struct {
	mu             sync.Mutex
	segments       []*segment // The oldest segment comes first.
	size, capacity int        // Both are in bytes.
	next           uint64     // next is the number of the next segment.
	evictedUntil   int64      // Prompts up to this time, in Unix milliseconds, may have been evicted.
	deleted        []uint64   // These segments are deleted, but their files still exist.
}

func (log *promptLog) addPrompt(key string, p prompt, marks []mark.Mark) {
	log.mu.Lock()
	defer log.mu.Unlock()
	var seg *segment
	if n := len(log.segments); n > 0 {
		seg = log.segments[n-1]
	}
	size := promptHeaderBytes + len(marks)*mark.Places
	if seg == nil || seg.full || seg.key != key || len(seg.data)+size > log.capacity/segmentCount ||
		p.at-seg.first > segmentSpan {
		seg = &segment{number: log.next, key: key, first: p.at}
		log.segments = append(log.segments, seg)
		log.next++
	}
	if len(seg.data)+size > cap(seg.data) {
		// The buffer grows in a few large steps, up to the size of a segment.
		capacity := max(min(8*cap(seg.data)+4096, log.capacity/segmentCount), len(seg.data)+size)
		seg.data = append(make([]byte, 0, capacity), seg.data...)
	}
	seg.data = p.appendHeader(seg.data, len(marks))
	for i := range marks {
		seg.data = append(seg.data, marks[i][:]...)
	}
	seg.last = max(seg.last, p.at)
	log.size += size
	for log.size > log.capacity {
		log.evictedUntil = max(log.evictedUntil, log.segments[0].last)
		log.dropOldest()
	}
}

func (log *promptLog) dropOldest() {
	seg := log.segments[0]
	log.segments = slices.Delete(log.segments, 0, 1)
	log.size -= len(seg.data)
	log.deleted = append(log.deleted, seg.number)
}

// deleteBefore deletes the segments that hold only prompts from before a time.
func (log *promptLog) deleteBefore(before int64) {
	log.mu.Lock()
	defer log.mu.Unlock()
	for len(log.segments) > 0 && log.segments[0].last < before {
		log.dropOldest()
	}
}

// deletePrompts deletes some prompts.
func (log *promptLog) deletePrompts(isGone func(*prompt) bool) {
	log.mu.Lock()
	defer log.mu.Unlock()
	for _, seg := range log.segments {
		kept := make([]byte, 0, len(seg.data))
		for p := range decodePrompts(seg.data) {
			if !isGone(p) {
				kept = append(p.appendHeader(kept, p.countMarks()), p.marks...)
			}
		}
		if len(kept) < len(seg.data) {
			log.size -= len(seg.data) - len(kept)
			seg.data = kept
			seg.written = -1
		}
	}
}

// snapshotSegments returns copies of the current segments, newest first, and the time after which no prompt was
// evicted.
func (log *promptLog) snapshotSegments() (out []segment, from int64) {
	log.mu.Lock()
	defer log.mu.Unlock()
	for _, seg := range slices.Backward(log.segments) {
		out = append(out, *seg)
	}
	return out, log.evictedUntil
}

package trait

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync"

	"andon/internal/lib/mark"
)

// prompt is the fingerprint of one call.
type prompt struct {
	caller, user uint64
	at           int64  // when the call ended, Unix ms
	request      uint16 // see tagRequest; 0 in files of earlier releases
	flagged      bool
	marks        []byte // mark.Places bytes each
}

// tagRequest tells apart the requests of one caller that end in the same millisecond. It is never 0.
func tagRequest(id string) uint16 { return uint16(hash(0, id)%0xffff) + 1 }

func (p *prompt) len() int              { return len(p.marks) / mark.Places }
func (p *prompt) mark(i int) *mark.Mark { return (*mark.Mark)(p.marks[i*mark.Places:]) }

// promptHead is the size of a stored prompt without its marks: caller and user (8 bytes each),
// time (6), request (2), and one byte with the number of marks and, in its top bit, the flag.
const promptHead = 25

func (p *prompt) appendHead(b []byte, marks int) []byte {
	le := binary.LittleEndian
	if p.flagged {
		marks |= 0x80
	}
	return append(le.AppendUint64(le.AppendUint64(le.AppendUint64(b, p.caller), p.user), uint64(p.at)|uint64(p.request)<<48), byte(marks))
}

// promptsIn returns the prompts that are stored in data. Each is valid until the next.
func promptsIn(data []byte) iter.Seq[*prompt] {
	return func(yield func(*prompt) bool) {
		le := binary.LittleEndian
		var p prompt
		for len(data) >= promptHead {
			end := promptHead + int(data[24]&0x7f)*mark.Places
			if end > len(data) {
				return
			}
			p = prompt{le.Uint64(data), le.Uint64(data[8:]), int64(le.Uint64(data[16:]) << 16 >> 16), le.Uint16(data[22:]), data[24]&0x80 != 0, data[promptHead:end]}
			if data = data[end:]; !yield(&p) {
				return
			}
		}
	}
}

// segment holds the prompts of at most an hour, under one key. Its data is only appended to or
// replaced, so a copy of the slice can be read without a lock.
type segment struct {
	number      uint64 // of its file
	key         string
	data        []byte
	first, last int64 // Unix ms
	written     int   // bytes of data that the file has; -1: it has to be written anew
	full        bool
}

const (
	segments    = 32 // when the room is used up
	segmentSpan = 3600_000
)

// prompts holds the fingerprints of recent calls. The oldest are deleted first.
type prompts struct {
	mu         sync.Mutex
	segments   []*segment // oldest first
	size, room int        // bytes
	next       uint64     // number of the next segment
	from       int64      // earlier prompts have made room, Unix ms
	deleted    []uint64   // segments whose files are still there
}

func (l *prompts) add(key string, p prompt, marks []mark.Mark) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var g *segment
	if n := len(l.segments); n > 0 {
		g = l.segments[n-1]
	}
	size := promptHead + len(marks)*mark.Places
	if g == nil || g.full || g.key != key || len(g.data)+size > l.room/segments || p.at-g.first > segmentSpan {
		g = &segment{number: l.next, key: key, first: p.at}
		l.segments, l.next = append(l.segments, g), l.next+1
	}
	if len(g.data)+size > cap(g.data) { // grows in few steps, and not beyond the segment's size
		g.data = append(make([]byte, 0, max(min(8*cap(g.data)+4096, l.room/segments), len(g.data)+size)), g.data...)
	}
	g.data = p.appendHead(g.data, len(marks))
	for i := range marks {
		g.data = append(g.data, marks[i][:]...)
	}
	g.last = max(g.last, p.at)
	for l.size += size; l.size > l.room; {
		l.from = max(l.from, l.segments[0].last)
		l.dropOldest()
	}
}

func (l *prompts) dropOldest() {
	g := l.segments[0]
	l.segments = slices.Delete(l.segments, 0, 1)
	l.size -= len(g.data)
	l.deleted = append(l.deleted, g.number)
}

// expire deletes the segments that hold only prompts from before a time.
func (l *prompts) expire(before int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.segments) > 0 && l.segments[0].last < before {
		l.dropOldest()
	}
}

// erase deletes the prompts of some users.
func (l *prompts) erase(users map[uint64]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.segments {
		kept := make([]byte, 0, len(g.data))
		for p := range promptsIn(g.data) {
			if !users[p.user] {
				kept = append(p.appendHead(kept, p.len()), p.marks...)
			}
		}
		if len(kept) < len(g.data) {
			l.size -= len(g.data) - len(kept)
			g.data, g.written = kept, -1
		}
	}
}

// view returns the current segments, newest first, and from when on none has made room.
func (l *prompts) view() (out []segment, from int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range slices.Backward(l.segments) {
		out = append(out, *g)
	}
	return out, l.from
}

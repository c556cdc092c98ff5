package sim

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// How a request ended, in the journal.
const (
	endOpen     uint32 = iota // not yet
	endComplete               // the response was sent completely, also if it is an error
	endGone                   // the client disconnected first
	endCut                    // the connection was closed because of a directive
	endStopped                // the connection was closed because the simulation was stopped
)

var endNames = [...]string{"", "complete", "client_gone", "cut", "stopped"}

// entry is one request in the journal. All fields except the atomic ones are immutable once it
// is added.
type entry struct {
	seq    uint64
	at     time.Time
	method string
	path   string // escaped, as sent
	query  string
	proto  string
	header http.Header // the server's own map, which is no longer changed
	body   []byte

	status atomic.Int32  // 0 until the response begins
	tokens atomic.Int64  // sent so far, over all choices
	end    atomic.Uint32 // endOpen …
}

// journal keeps the last requests in a ring buffer, limited by number and by bytes. Its lock
// is only held for short operations.
type journal struct {
	mu    sync.Mutex
	ring  []*entry // nil if no requests are kept
	next  int      // index for the next entry
	n     int      // number of entries
	bytes int64    // total size of the bodies
	most  int64    // limit for bytes
	seq   uint64   // number of the last request
}

func newJournal(n int, bytes int64) *journal {
	j := &journal{most: bytes}
	if n > 0 {
		j.ring = make([]*entry, n)
	}
	return j
}

// add numbers the entry, from 1, and stores it unless the journal is disabled.
func (j *journal) add(e *entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seq++
	e.seq = j.seq
	if j.ring == nil {
		return
	}
	if j.n == len(j.ring) {
		j.dropLocked()
	}
	size := int64(len(e.body))
	for j.n > 0 && j.bytes+size > j.most {
		j.dropLocked()
	}
	if size > j.most {
		return // the body alone exceeds the limit: only count the request
	}
	j.ring[j.next] = e
	j.next = (j.next + 1) % len(j.ring)
	j.n++
	j.bytes += size
}

// dropLocked removes the oldest entry.
func (j *journal) dropLocked() {
	i := (j.next - j.n + len(j.ring)) % len(j.ring)
	j.bytes -= int64(len(j.ring[i].body))
	j.ring[i] = nil
	j.n--
}

// list returns the entries after seq, the oldest first. It looks only at the newest limit
// entries.
func (j *journal) list(after uint64, limit int) []*entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	out := make([]*entry, 0, min(j.n, limit))
	for k := max(0, j.n-limit); k < j.n; k++ {
		e := j.ring[(j.next-j.n+k+len(j.ring))%len(j.ring)]
		if e.seq > after {
			out = append(out, e)
		}
	}
	return out
}

// reset removes all entries and restarts the numbers from 1.
func (j *journal) reset() {
	j.mu.Lock()
	defer j.mu.Unlock()
	clear(j.ring)
	j.next, j.n, j.bytes, j.seq = 0, 0, 0, 0
}

package paged

import (
	"sync"
	"unsafe"
)

// valueOverhead is what it costs to remember a value, beyond the value itself: its key, a weak pointer and a place in the queue.
const valueOverhead = 128

// recentValues keeps the values that all Maps of a Pager have last read from being freed, because pages and
// reminders return to the same few thousand records. The oldest goes first.
type recentValues struct {
	mu    sync.Mutex
	queue []recentValue
	bytes int
}

type recentValue struct {
	value unsafe.Pointer
	bytes int
}

// add keeps a value that takes bytes of memory, and releases others until all take at most limit.
func (r *recentValues) add(value unsafe.Pointer, bytes, limit int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = append(r.queue, recentValue{value, bytes + valueOverhead})
	for r.bytes += bytes + valueOverhead; r.bytes > limit; r.queue = r.queue[1:] {
		r.bytes -= r.queue[0].bytes
		r.queue[0].value = nil
	}
}

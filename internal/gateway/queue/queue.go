// Package queue passes items from requests to a worker.
//
// Adding takes no lock and never waits for the worker. It fails only if the queue is full, however
// many requests add at the same time.
package queue

import (
	"runtime"
	"sync/atomic"

	"github.com/puzpuzpuz/xsync/v4"
)

// Queue is a bounded first-in, first-out queue. Any number of goroutines may add, and one at a
// time may take.
type Queue[T any] struct {
	items *xsync.MPMCQueue[T]
	free  atomic.Int64 // places that nobody has reserved
}

// New returns a queue with room for size items, at least 1.
func New[T any](size int) *Queue[T] {
	q := &Queue[T]{items: xsync.NewMPMCQueue[T](size)}
	q.free.Store(int64(size))
	return q
}

// Add copies an item into the queue, and reports whether there was room.
func (q *Queue[T]) Add(item *T) bool {
	if q.free.Add(-1) < 0 {
		q.free.Add(1)
		return false
	}
	// A place is reserved, so an attempt fails only because another goroutine has just added.
	for tries := 1; !q.items.TryEnqueue(*item); tries++ {
		if tries%16 == 0 {
			runtime.Gosched()
		}
	}
	return true
}

// Take removes the oldest item. It returns false if none is ready.
func (q *Queue[T]) Take() (T, bool) {
	item, ok := q.items.TryDequeue()
	if ok {
		q.free.Add(1)
	}
	return item, ok
}

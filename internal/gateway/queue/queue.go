// Package queue passes items from requests to a worker.
//
// Adding takes no lock and never waits for the worker. It fails only if the queue is full, however
// many requests add at the same time.
package queue

import "sync/atomic"

// Queue is a bounded first-in, first-out queue. Any number of goroutines may add, and one at a
// time may take.
//
// It is a ring whose blocks are allocated when they are first used. A gateway's queues hold 25 MB
// together, which a gateway with little traffic never needs.
type Queue[T any] struct {
	blocks []atomic.Pointer[[blockSize]slot[T]]
	free   atomic.Int64  // slots that nobody has reserved
	added  atomic.Uint64 // the position of the next item to be added
	taken  atomic.Uint64 // the position of the next item to be taken
}

const blockSize = 64

type slot[T any] struct {
	filled atomic.Bool
	item   T
}

// New returns a queue with room for size items, at least 1.
func New[T any](size int) *Queue[T] {
	q := &Queue[T]{blocks: make([]atomic.Pointer[[blockSize]slot[T]], (size+blockSize-1)/blockSize)}
	q.free.Store(int64(size))
	return q
}

// Add copies an item into the queue, and reports whether there was room.
func (q *Queue[T]) Add(item *T) bool {
	if q.free.Add(-1) < 0 {
		q.free.Add(1)
		return false
	}
	// Because of the reservation, the worker has already taken the previous item of this slot.
	s := q.slotAt(q.added.Add(1) - 1)
	s.item = *item
	s.filled.Store(true)
	return true
}

// Take removes the oldest item. It returns false if none is ready.
func (q *Queue[T]) Take() (item T, ok bool) {
	s := q.slotAt(q.taken.Load())
	if !s.filled.Load() {
		return item, false
	}
	item, s.item = s.item, item
	s.filled.Store(false)
	q.taken.Add(1)
	q.free.Add(1)
	return item, true
}

func (q *Queue[T]) slotAt(position uint64) *slot[T] {
	block := &q.blocks[position/blockSize%uint64(len(q.blocks))]
	if block.Load() == nil {
		block.CompareAndSwap(nil, new([blockSize]slot[T]))
	}
	return &block.Load()[position%blockSize]
}

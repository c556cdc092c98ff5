// Package queue passes items from requests to a worker.
//
// Adding to a Queue takes no lock and never waits for the worker. It fails only if the queue is full, however
// many requests add at the same time. Fair is for work of which one caller could otherwise take it all.
package queue

import (
	"sync"
	"sync/atomic"
)

// Queue is a bounded first-in, first-out queue. Any number of goroutines may add, and one at a
// time may take.
//
// It is a ring of blocks, and has only those blocks that hold items. A gateway's queues need 25 MB
// when they are full, but they are nearly empty while their workers keep up.
type Queue[T any] struct {
	blocks []atomic.Pointer[[blockSize]slot[T]]
	spare  sync.Pool     // blocks whose items have all been taken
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
	// With one more block than the items need, no item is added to a block whose end has yet to be taken.
	q := &Queue[T]{blocks: make([]atomic.Pointer[[blockSize]slot[T]], (size+blockSize-1)/blockSize+1)}
	q.spare.New = func() any { return new([blockSize]slot[T]) }
	q.free.Store(int64(size))
	return q
}

// Add copies an item into the queue, and reports whether there was room.
func (q *Queue[T]) Add(item *T) bool {
	if q.free.Add(-1) < 0 {
		q.free.Add(1)
		return false
	}
	s := q.slotAt(q.added.Add(1) - 1)
	s.item = *item
	s.filled.Store(true)
	return true
}

// Take removes the oldest item. It returns false if none is ready.
func (q *Queue[T]) Take() (item T, ok bool) {
	position := q.taken.Load()
	s := q.slotAt(position)
	if !s.filled.Load() {
		return item, false
	}
	item, s.item = s.item, item
	s.filled.Store(false)
	if position%blockSize == blockSize-1 {
		q.spare.Put(q.blockAt(position).Swap(nil))
	}
	q.taken.Add(1)
	q.free.Add(1)
	return item, true
}

func (q *Queue[T]) blockAt(position uint64) *atomic.Pointer[[blockSize]slot[T]] {
	return &q.blocks[position/blockSize%uint64(len(q.blocks))]
}

// slotAt returns the slot of a position that has not been taken yet.
func (q *Queue[T]) slotAt(position uint64) *slot[T] {
	block := q.blockAt(position)
	if block.Load() == nil {
		if empty := q.spare.Get().(*[blockSize]slot[T]); !block.CompareAndSwap(nil, empty) {
			q.spare.Put(empty)
		}
	}
	return &block.Load()[position%blockSize]
}

package queue

import (
	"context"
	"slices"
	"sync"
)

// Fair is a bounded queue for one worker, in which owners take turns by deficit round robin. Each owner's items stay in
// order, and owners get equal amounts of work, however much each of their items costs.
//
// Like a channel, it has a lock that is held only to move an item. Adding never waits for the worker.
type Fair[Owner comparable, Item any] struct {
	capacity int
	turnWork int
	wake     chan struct{}

	mu    sync.Mutex
	lanes map[Owner]*lane[Owner, Item]
	turns []*lane[Owner, Item] // all lanes, beginning with the one whose turn it is
	size  int
}

// lane has the items of one owner. It exists until it is empty and has no debt.
type lane[Owner comparable, Item any] struct {
	owner Owner
	items []*Item
	debt  int // the work that it has had beyond its turns
}

// NewFair returns a queue with room for capacity items. turnWork is how much work an owner gets in each turn.
func NewFair[Owner comparable, Item any](capacity, turnWork int) *Fair[Owner, Item] {
	return &Fair[Owner, Item]{capacity: capacity, turnWork: turnWork, wake: make(chan struct{}, 1), lanes: map[Owner]*lane[Owner, Item]{}}
}

// Add queues an item. A full queue drops and returns the newest item of the owner who has the most, which may be this
// item. Otherwise the result is nil.
func (q *Fair[Owner, Item]) Add(owner Owner, item *Item) (dropped *Item) {
	q.mu.Lock()
	defer q.mu.Unlock()
	own, isKnown := q.lanes[owner]
	if !isKnown {
		own = &lane[Owner, Item]{owner: owner}
	}
	if q.size == q.capacity {
		longest := slices.MaxFunc(q.turns, func(a, b *lane[Owner, Item]) int { return len(a.items) - len(b.items) })
		last := len(longest.items) - 1
		if last <= len(own.items) {
			return item
		}
		dropped = longest.items[last]
		longest.items = slices.Delete(longest.items, last, last+1)
		q.size--
	}
	if !isKnown {
		q.lanes[owner] = own
		q.turns = append(q.turns, own)
	}
	own.items = append(own.items, item)
	q.size++
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return dropped
}

// Take removes the next item. It returns nil if the queue is empty.
func (q *Fair[Owner, Item]) Take() *Item {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.size > 0 {
		first := q.turns[0]
		if first.debt <= 0 && len(first.items) > 0 {
			item := first.items[0]
			first.items[0] = nil
			first.items = first.items[1:]
			q.size--
			return item
		}
		q.turns = q.turns[1:]
		first.debt -= q.turnWork
		if first.debt > 0 || len(first.items) > 0 {
			q.turns = append(q.turns, first)
		} else {
			delete(q.lanes, first.owner)
		}
	}
	return nil
}

// Await is Take, but waits for an item. It returns nil if ctx ends first.
func (q *Fair[Owner, Item]) Await(ctx context.Context) *Item {
	for {
		if item := q.Take(); item != nil {
			return item
		}
		select {
		case <-ctx.Done():
			return nil
		case <-q.wake:
		}
	}
}

// Charge counts the work for the item that has just been taken against its owner.
func (q *Fair[Owner, Item]) Charge(work int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.turns[0].debt += work
}

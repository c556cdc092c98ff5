package queue

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestAddingFailsOnlyWhenFull(t *testing.T) {
	const size, adders = 4096, 8
	q := New[int](size)
	for range 50 {
		var added atomic.Int64
		var wait sync.WaitGroup
		for n := range adders {
			wait.Go(func() {
				for range size/adders + 10 {
					if q.Add(&n) {
						added.Add(1)
					}
				}
			})
		}
		wait.Wait()
		taken := 0
		for _, ok := q.Take(); ok; _, ok = q.Take() {
			taken++
		}
		if added.Load() != size || taken != size {
			t.Fatalf("%d added and %d taken, with room for %d", added.Load(), taken, size)
		}
	}
}

func TestItemsKeepTheirOrder(t *testing.T) {
	q := New[int](3)
	for n := range 10 {
		next := n + 100
		q.Add(&n)
		q.Add(&next)
		first, _ := q.Take()
		second, _ := q.Take()
		if first != n || second != next {
			t.Fatalf("took %d and %d, want %d and %d", first, second, n, next)
		}
	}
}

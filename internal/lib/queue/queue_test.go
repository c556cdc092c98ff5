package queue

import (
	"runtime"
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

// Blocks are reused while adders run ahead of the worker, also when the queue is full.
func TestQueue_ConcurrentUseLosesNothing(t *testing.T) {
	t.Parallel()
	const adders, each = 4, 20_000
	q := New[[2]int](2 * blockSize)
	for adder := range adders {
		go func() {
			for n := range each {
				for !q.Add(&[2]int{adder, n}) {
					runtime.Gosched()
				}
			}
		}()
	}
	var next [adders]int
	for taken := 0; taken < adders*each; {
		item, ok := q.Take()
		if !ok {
			runtime.Gosched()
			continue
		}
		if adder, n := item[0], item[1]; n != next[adder] {
			t.Fatalf("took item %d of adder %d, want item %d", n, adder, next[adder])
		}
		next[item[0]]++
		taken++
	}
	for i := range q.blocks {
		if q.blocks[i].Load() != nil {
			t.Errorf("the empty queue still has block %d", i)
		}
	}
}

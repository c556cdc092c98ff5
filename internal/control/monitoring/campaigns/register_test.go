package campaigns

import (
	"runtime"
	"testing"

	"andon/internal/lib/testx"
)

// measureHeap returns the bytes that are still in use after a garbage collection.
func measureHeap() int64 {
	runtime.GC()
	runtime.GC() // A sync.Pool keeps its values through one collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// noteCallers adds count callers to the first shard. Each has the next number, which is also its time.
func noteCallers(r *register, first, count int) {
	for number := first; number < first+count; number++ {
		at := int64(number)
		r.noteCaller(sender{caller: uint64(number) * shardCount, at: at}, "acme", at)
	}
}

func TestRegister_DropsTheLeastActiveTenth(t *testing.T) {
	r := register{{callers: map[uint64]activity{}}}
	noteCallers(&r, 0, maxShardCallers+1)
	for number := range maxShardCallers + 1 {
		_, isKept := r[0].callers[uint64(number)*shardCount]
		if isKept != (number >= maxShardCallers/10) {
			t.Fatalf("caller %d is kept: %t", number, isKept)
		}
	}
}

func TestRegister_StopsGrowingWhenItIsFull(t *testing.T) {
	testx.SkipUnderRace(t)
	empty := measureHeap()
	r := register{{callers: map[uint64]activity{}}}
	noteCallers(&r, 0, maxShardCallers)
	full := measureHeap() - empty
	noteCallers(&r, maxShardCallers, 4*maxShardCallers)
	later := measureHeap() - empty
	runtime.KeepAlive(&r)
	if later > full*3/2 {
		t.Errorf("a shard grew from %d to %d bytes after it was full", full, later)
	}
}

package headroom

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestLimit_FollowsTheLiveSize(t *testing.T) {
	await := func(want uint64) {
		t.Helper()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			runtime.GC()
			if metrics.Read(percent); percent[0].Value.Uint64() == want {
				return
			}
		}
		t.Fatalf("GOGC is %d, want %d", percent[0].Value.Uint64(), want)
	}
	t.Setenv("GOGC", "")
	Limit()
	large := make([]byte, 200<<20)
	await(leastPercent)
	end := Relax()
	runtime.KeepAlive(large)
	await(mostPercent)
	end()
	await(usualPercent)
}

func TestRelax_BoundsTheWholeHeap(t *testing.T) {
	const boundMiB = 80 // Run BenchmarkHistory in cmd/andon before you raise this.
	for liveMiB := uint64(1); liveMiB <= 300; liveMiB++ {
		usual := percentFor(liveMiB << 20)
		relaxing.Add(1)
		relaxed := percentFor(liveMiB << 20)
		relaxing.Add(-1)
		heapMiB := liveMiB * uint64(100+relaxed) / 100
		if relaxed != usual && heapMiB > boundMiB {
			t.Fatalf("with %d MiB live, Relax lets the heap reach %d MiB, want at most %d", liveMiB, heapMiB, boundMiB)
		}
	}
}

// Package headroom controls how much memory Go's garbage collector leaves unused.
//
// By default, the heap may grow to twice its live size before the next collection. A gateway's live memory is mostly
// open connections, which produce little garbage, so it can collect earlier at little cost. A small heap keeps the
// default, because it would be collected too often. A rebuild of the state cache is the opposite case: it has little
// live memory and produces gigabytes of garbage.
//
// The package leaves the heap's growth alone if the environment variable GOGC is set.
package headroom

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"

	"andon/internal/lib/memlimit"
)

const (
	limitedGrowth = 32 << 20 // bytes by which the heap may grow between collections after Limit

	// relaxedHeap is the size in bytes that the heap may reach during Relax, including its live part. Together with
	// the program's code, it must fit into the control plane's memory request in the Helm chart.
	relaxedHeap = 80 << 20

	leastPercent, usualPercent, mostPercent = 35, 100, 800 // the bounds of the heap's growth, relative to the live size
)

var (
	isLimited atomic.Bool
	relaxing  atomic.Int32 // the calls of Relax that have not ended
)

// Limit collects a large heap earlier, for the rest of the process's life. It also collects before the process runs out
// of memory.
func Limit() {
	memlimit.SetSoftLimit()
	isLimited.Store(true)
	startAdjusting()
}

// Relax collects a small heap less often, until the first collection after end is called.
func Relax() (end func()) {
	relaxing.Add(1)
	startAdjusting()
	return func() { relaxing.Add(-1) }
}

var startAdjusting = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjust(usualPercent)
	}
})

// percentFor returns the value of GOGC for a live size in bytes. It changes in steps, because each change pauses the program.
func percentFor(live uint64) int {
	toPercent := func(growth uint64) int { return int(min(growth*100/max(live, 1)/5*5, mostPercent)) }
	percent := usualPercent
	if isLimited.Load() {
		percent = min(max(toPercent(limitedGrowth), leastPercent), usualPercent)
	}
	if relaxing.Load() > 0 && live < relaxedHeap {
		percent = max(percent, toPercent(relaxedHeap-live))
	}
	return percent
}

// adjust sets GOGC unless it already has the right value, and has itself called again after the next collection.
func adjust(current int) {
	sizes := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(sizes)
	percent := percentFor(sizes[0].Value.Uint64() + sizes[1].Value.Uint64())
	if percent != current {
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new([32]byte), adjust, percent)
}

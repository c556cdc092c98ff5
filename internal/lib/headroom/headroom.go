// Package headroom limits the memory that Go's garbage collector leaves unused in a large process.
//
// By default, the heap may grow to twice its live size before the next collection. A gateway's live memory is mostly
// open connections, which produce little garbage, so it can collect earlier at little cost. A small heap keeps the
// default, because it would be collected too often.
package headroom

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	wanted                     = 32 << 20 // bytes by which the heap may grow between collections
	leastPercent, usualPercent = 35, 100  // the bounds of that growth, relative to the live size
)

// Limit adjusts the collector after each collection, for the rest of the process's life. It does nothing if the
// environment variable GOGC is set, or when it is called again.
var Limit = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjust(usualPercent)
	}
})

// percentFor returns the value of GOGC for a live size in bytes. It changes in steps, because each change pauses the program.
func percentFor(live uint64) int {
	return int(min(max(wanted*100/max(live, 1)/5*5, leastPercent), usualPercent))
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

// Package memlimit finds out how much memory the process may use.
package memlimit

import (
	"math"
	"os"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

const (
	unlimited = math.MaxInt64
	assumed   = 4 << 30 // bytes on a system that reports no limit and no physical memory
)

// Find returns the smallest of GOMEMLIMIT, the cgroup's limit, the process's data limit and physical memory, in bytes.
// It reads them once.
func Find() int64 {
	if limit := findSmallest(); limit != unlimited {
		return limit
	}
	return assumed
}

var findSmallest = sync.OnceValue(func() int64 {
	return min(debug.SetMemoryLimit(-1), toLimit(memlimit.FromCgroup()), readDataLimit(), toLimit(memlimit.FromSystem()))
})

// SetSoftLimit makes Go collect garbage before the process reaches its limit, unless GOMEMLIMIT is set. It leaves a
// tenth for memory that Go does not count.
func SetSoftLimit() {
	if limit := findSmallest(); limit != unlimited && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit - limit/10)
	}
}

// toLimit converts what the system has reported. An error, zero and a huge number mean that there is no limit.
func toLimit(bytes uint64, err error) int64 {
	if err != nil || bytes == 0 {
		return unlimited
	}
	return int64(min(bytes, unlimited))
}

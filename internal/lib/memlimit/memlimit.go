// Package memlimit finds out how much memory the process may use.
package memlimit

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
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
	return min(debug.SetMemoryLimit(-1), readCgroupLimit(os.DirFS("/")), readDataLimit(), readPhysicalMemory())
})

// SetSoftLimit makes Go collect garbage before the process reaches its limit, unless GOMEMLIMIT is set. It leaves a
// tenth for memory that Go does not count.
func SetSoftLimit() {
	if limit := findSmallest(); limit != unlimited && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit - limit/10)
	}
}

// readCgroupLimit returns the smallest limit of the process's cgroup and its ancestors, in version 1 or 2. A container
// may see its own cgroup as the root, and none of the folders below it.
func readCgroupLimit(root fs.FS) int64 {
	limit := int64(unlimited)
	memberships, _ := fs.ReadFile(root, "proc/self/cgroup") // Only Linux has the file.
	for line := range strings.Lines(string(memberships)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		file := "memory.max"
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			file = "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for group = path.Clean("/" + group); ; group = path.Dir(group) {
			limit = min(limit, readLimitFile(root, path.Join("sys/fs/cgroup", controllers, group, file)))
			if group == "/" {
				break
			}
		}
	}
	return limit
}

// readLimitFile returns the number in a file. A missing file and the word "max" both mean that there is no limit.
func readLimitFile(root fs.FS, name string) int64 {
	text, _ := fs.ReadFile(root, name)
	return toLimit(strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64))
}

// toLimit converts what the system has reported. An error, zero and a huge number mean that there is no limit.
func toLimit(bytes uint64, err error) int64 {
	if err != nil || bytes == 0 {
		return unlimited
	}
	return int64(min(bytes, unlimited))
}

//go:build linux || darwin

package memlimit

import "syscall"

// readDataLimit returns the limit that `ulimit -d` sets, in bytes.
func readDataLimit() int64 {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_DATA, &limit)
	return toLimit(limit.Cur, err)
}

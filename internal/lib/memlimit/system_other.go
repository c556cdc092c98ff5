//go:build !linux && !darwin

package memlimit

// readDataLimit knows no limit on this system.
func readDataLimit() int64 { return unlimited }

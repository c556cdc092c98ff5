//go:build !linux && !darwin

package memlimit

// readDataLimit knows no limit on this system.
func readDataLimit() int64 { return unlimited }

// readPhysicalMemory does not know this system's memory.
func readPhysicalMemory() int64 { return unlimited }

package memlimit

import "golang.org/x/sys/unix"

// readPhysicalMemory returns the machine's memory in bytes.
func readPhysicalMemory() int64 { return toLimit(unix.SysctlUint64("hw.memsize")) }

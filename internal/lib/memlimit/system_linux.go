package memlimit

import "syscall"

// readPhysicalMemory returns the machine's memory in bytes.
func readPhysicalMemory() int64 {
	var info syscall.Sysinfo_t
	err := syscall.Sysinfo(&info)
	return toLimit(uint64(info.Totalram)*uint64(info.Unit), err)
}

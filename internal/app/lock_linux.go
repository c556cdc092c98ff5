package app

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

// identifyLock returns a text that is the same only for processes that compete for the lock on a folder, or "" if the
// system has no boot ID.
func identifyLock(folder string) string {
	var stat syscall.Stat_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(boot) == 0 || syscall.Stat(folder, &stat) != nil {
		return ""
	}
	return fmt.Sprintf("%s %d %d", bytes.TrimSpace(boot), stat.Dev, stat.Ino)
}

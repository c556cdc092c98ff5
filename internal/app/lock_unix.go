//go:build darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd

package app

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// tryLock locks a folder until it is closed. It returns false only if another process has the lock.
func tryLock(folder *os.File) bool {
	return !errors.Is(syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

// identifyLock returns a text that is the same only for processes that compete for the lock on f, or "" if the system
// has no boot ID.
func identifyLock(f *os.File) string {
	var stat syscall.Stat_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(boot) == 0 || syscall.Fstat(int(f.Fd()), &stat) != nil {
		return ""
	}
	return fmt.Sprintf("%s %d %d", bytes.TrimSpace(boot), stat.Dev, stat.Ino)
}

//go:build (amd64 || arm64) && !race

package socket

import (
	"syscall"
	"unsafe"
)

// These calls never block, so they do not tell the scheduler: it would wake its monitor thread, and
// pass the processor to another thread whenever a call takes 20 µs. The race detector needs the
// ordinary calls, to see that a write comes before its read.

func read(fd uintptr, p []byte) (int, error) { return call(syscall.SYS_RECVFROM, fd, p, 0) }

func write(fd uintptr, p []byte) (int, error) {
	return call(syscall.SYS_SENDTO, fd, p, syscall.MSG_NOSIGNAL)
}

func peek(fd uintptr, p []byte) error {
	_, err := call(syscall.SYS_RECVFROM, fd, p, syscall.MSG_PEEK)
	return err
}

func call(trap, fd uintptr, p []byte, flags uintptr) (int, error) {
	n, _, errno := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), flags|syscall.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

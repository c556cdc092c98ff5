//go:build unix

package socket

import (
	"os"
	"syscall"
)

const nonblocking = true

// readNow reads what has arrived. It returns 0 and no error at the end.
func readNow(fd uintptr, p []byte) (int, error) {
	for {
		switch n, err := read(fd, p); err {
		case nil:
			return n, nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, wouldBlock{}
		default:
			return 0, os.NewSyscallError("read", err)
		}
	}
}

// writeNow returns how many bytes of p the socket has accepted.
func writeNow(fd uintptr, p []byte) int {
	n, err := write(fd, p)
	if err != nil {
		return 0
	}
	return n
}

// silent reports whether a socket is open and has nothing to read.
func silent(fd uintptr) bool {
	var b [1]byte
	return peek(fd, b[:]) == syscall.EAGAIN
}

package arrival

import (
	"io"
	"net"
	"os"
	"syscall"
	"time"
	"unsafe"
)

// longestWait bounds the time for which bytes are taken to have waited. Timestamps are on the wall
// clock, and a longer time is more likely a step of that clock.
const longestWait = 250 * time.Millisecond

func askForStamps(c *net.TCPConn) (ok bool) {
	raw, err := c.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) {
		ok = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1) == nil
	}) == nil && ok
}

// readStamped reads, and returns when the last of the bytes arrived, or else the present time.
func readStamped(c *net.TCPConn, p []byte) (n int, arrived time.Time, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, time.Now(), err
	}
	var control [64]byte
	var used int
	var failed error
	err = raw.Read(func(fd uintptr) bool {
		for {
			if n, used, _, _, failed = syscall.Recvmsg(int(fd), p, control[:], 0); failed != syscall.EINTR {
				return failed != syscall.EAGAIN
			}
		}
	})
	switch {
	case err != nil:
		return 0, time.Now(), err
	case failed != nil:
		return 0, time.Now(), os.NewSyscallError("recvmsg", failed)
	case n == 0:
		return 0, time.Now(), io.EOF
	}
	now := time.Now()
	messages, _ := syscall.ParseSocketControlMessage(control[:used]) // without them, the time is that of the read
	for _, m := range messages {
		var at syscall.Timespec
		if m.Header.Level == syscall.SOL_SOCKET && m.Header.Type == syscall.SCM_TIMESTAMPNS && len(m.Data) >= int(unsafe.Sizeof(at)) {
			at = *(*syscall.Timespec)(unsafe.Pointer(&m.Data[0]))
			if d := now.Sub(time.Unix(at.Unix())); d > 0 && d <= longestWait {
				return n, now.Add(-d), nil // with the monotonic reading
			}
		}
	}
	return n, now, nil
}

// Package socket lets a connection wait at the least cost: without a buffer (Reader), and without
// a goroutine (Watcher). A gateway's connections wait nearly all the time.
//
// Guarantee: bytes and errors arrive as they do through net.Conn, and deadlines apply. Where the
// system or the kind of connection lacks the means, a Reader waits with its buffer, and a Watcher
// declines.
package socket

import (
	"io"
	"net"
	"sync"
	"syscall"
)

// Conn is a connection that can also be used without blocking. One goroutine at a time may read,
// and one may write.
type Conn struct {
	net.Conn
	Written int // bytes that were sent; the writer may reset it

	sys syscall.RawConn // nil: it cannot be used without blocking

	trying bool    // Read must not block
	fd     uintptr // valid while trying
	failed error   // the end of reading, which the system reports only once

	draining bool // Read asks the system only if the last read has filled its buffer
	filled   bool // the last read has
	received int  // bytes that were read since ReadArrived began

	writing sync.Mutex // TLS can write while it reads
	mode    writeMode
	queue   *[]byte // written, but not sent yet; nil: nothing is

	// The arguments and results of the functions that sys calls, which would otherwise be allocated each time.
	write  func(fd uintptr) bool
	unsent []byte
	peek   func(fd uintptr) bool
	silent bool

	watched int32 // its number in a Watcher; 0: none
}

// New wraps a connection. TLS belongs on top of the result.
func New(nc net.Conn) *Conn {
	c := &Conn{Conn: nc}
	if sc, ok := nc.(syscall.Conn); ok && nonblocking {
		c.sys, _ = sc.SyscallConn() // if it fails, so does every use of nc
	}
	return c
}

// wouldBlock is the error of a read that found nothing. It is temporary, so that TLS can go on after it.
type wouldBlock struct{}

func (wouldBlock) Error() string   { return "no data has arrived on the socket yet" }
func (wouldBlock) Timeout() bool   { return true }
func (wouldBlock) Temporary() bool { return true }

// Read implements net.Conn. An error other than a timeout is returned again by each later call.
func (c *Conn) Read(p []byte) (n int, err error) {
	switch {
	case c.failed != nil:
		return 0, c.failed
	case c.draining && !c.filled:
		return 0, wouldBlock{}
	case !c.trying || len(p) == 0:
		n, err = c.Conn.Read(p)
	default:
		if n, err = readNow(c.fd, p); n == 0 && err == nil {
			err = io.EOF
		} else if err != nil && err != (wouldBlock{}) {
			err = &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
		}
	}
	c.received, c.filled = c.received+n, n == len(p)
	if ne, ok := err.(net.Error); err != nil && !(ok && ne.Timeout()) {
		c.failed = err
	}
	return n, err
}

// Silent reports whether the connection is open and has nothing to read. It reports false for a
// socket that cannot be asked without blocking. A connection in memory counts as silent, unless it
// has this method too.
func (c *Conn) Silent() bool {
	if c.sys == nil {
		if peeker, ok := c.Conn.(interface{ Silent() bool }); ok {
			return peeker.Silent()
		}
		_, socket := c.Conn.(syscall.Conn)
		return !socket
	}
	if c.peek == nil {
		c.peek = func(fd uintptr) bool {
			c.silent = silent(fd)
			return true
		}
	}
	return c.failed == nil && c.sys.Read(c.peek) == nil && c.silent
}

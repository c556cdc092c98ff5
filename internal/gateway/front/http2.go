package front

import (
	"net"
	"net/http"
	"runtime"
	"sync"
	"time"

	"andon/internal/gateway/budget"
)

// The flow-control windows of HTTP/2, in bytes. A request that waits for the budget fills the window of its stream.
// That of the connection is larger than all of those together, so that its other requests can still be read.
const (
	streamWindow     = 448 << 10 // net/http allows less than 4 MiB for a connection
	connectionWindow = (budget.MaxWindowWaiters + 1) * streamWindow
)

// serveHTTP2 serves a request of an HTTP/2 connection.
func (s *Server) serveHTTP2(w http.ResponseWriter, r *http.Request) {
	growStack(0)
	s.http2Requests.Add(1)
	defer s.http2Requests.Add(-1)
	if s.draining.Load() {
		w.Header().Set("Connection", "close") // net/http sends GOAWAY instead.
	} else {
		defer s.expectReuse()
	}
	if r.ContentLength >= 0 && r.ContentLength <= shortBody {
		s.Handler.ServeHTTP(w, r)
		return
	}
	body := &pacedBody{ReadCloser: r.Body, writer: w, extended: time.Now()}
	r.Body = body
	s.Handler.ServeHTTP(w, r)
	if body.pace.received != r.ContentLength {
		body.discardRest()
	}
}

// growStack grows the goroutine's stack to the size that a request needs, while there is little to copy. net/http
// starts a goroutine for each request, whose stack would otherwise be copied several times.
//
//go:noinline
func growStack(index int) byte {
	var room [6 << 10]byte
	return room[index]
}

const (
	mostUnsent   = 64 << 10    // bytes from which a write to a sharedConn waits
	closeTimeout = time.Second // for the bytes that are unsent when it is closed
)

var unsentBuffers = sync.Pool{New: func() any { return new([]byte) }}

// sharedConn is an HTTP/2 connection whose writes are sent by a goroutine of its own. net/http flushes after nearly
// every frame, so the streams of a busy connection can share TLS records and system calls this way. The goroutine
// lets the others run first, but never waits for more to send.
type sharedConn struct {
	net.Conn

	mu      sync.Mutex
	changed sync.Cond
	unsent  *[]byte // nil: nothing is
	ended   error   // of later writes
}

func newSharedConn(nc net.Conn) *sharedConn {
	c := &sharedConn{Conn: nc}
	c.changed.L = &c.mu
	go c.sendUntilClosed()
	return c
}

// Write queues p. If sending fails, the connection is closed, and later writes return the error.
func (c *sharedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.ended == nil && c.unsent != nil && len(*c.unsent) >= mostUnsent {
		c.changed.Wait()
	}
	if c.ended != nil {
		return 0, c.ended
	}
	if c.unsent == nil {
		c.unsent = unsentBuffers.Get().(*[]byte)
		c.changed.Broadcast()
	}
	*c.unsent = append(*c.unsent, p...)
	return len(p), nil
}

// Close has the connection closed after the unsent bytes. It does not wait for that.
func (c *sharedConn) Close() error {
	c.end(net.ErrClosed)
	return c.Conn.SetWriteDeadline(time.Now().Add(closeTimeout))
}

func (c *sharedConn) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = err
	c.changed.Broadcast()
}

func (c *sharedConn) sendUntilClosed() {
	defer c.Conn.Close()
	for b := c.takeUnsent(); b != nil; b = c.takeUnsent() {
		if _, err := c.Conn.Write(*b); err != nil {
			c.end(err)
			return
		}
		*b = (*b)[:0]
		unsentBuffers.Put(b)
	}
}

// takeUnsent waits for bytes to send. It returns nil if the connection has ended and there are none.
func (c *sharedConn) takeUnsent() (b *[]byte) {
	c.mu.Lock()
	for c.unsent == nil && c.ended == nil {
		c.changed.Wait()
	}
	c.mu.Unlock()
	runtime.Gosched()
	c.mu.Lock()
	defer c.mu.Unlock()
	b, c.unsent = c.unsent, nil
	c.changed.Broadcast()
	return b
}

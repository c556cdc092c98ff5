package front

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"andon/gateway/head"
)

// conn is one HTTP/1.1 connection.
type conn struct {
	s   *Server
	nc  net.Conn // TCP or TLS
	raw net.Conn // TCP
	r   *bufio.Reader

	heads head.Reader

	until time.Time   // the read deadline
	reads time.Time   // the write deadline, unless a handler has set one
	timed atomic.Bool // a handler has set a write deadline
	left  int         // bytes that a request's head may still have; -1: not reading a head

	watch  *time.Timer
	wmu    sync.Mutex
	state  int           // of the watch for a disconnected client
	peeked chan struct{} // closed when the watch has ended
	parted bool          // the watch has seen the client disconnect
	cancel context.CancelFunc
	depart func() // called then, too; nil: nothing
}

// States of the watch for a disconnected client.
const (
	idle = iota
	armed
	watching
)

// Read reads from the network for the bufio.Reader, and limits the size of a head.
func (c *conn) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, errHeadTooLarge
	}
	if c.left > 0 && len(p) > c.left {
		p = p[:c.left]
	}
	n, err := c.nc.Read(p)
	if c.left > 0 {
		c.left -= n
	}
	return n, err
}

var errHeadTooLarge = errors.New("head too large")

func (c *conn) serve() {
	handed := false
	defer func() {
		c.s.forget(c)
		if !handed {
			c.nc.Close()
		}
	}()
	if t, ok := c.nc.(*tls.Conn); ok && !c.handshake(t) {
		return
	}
	c.left = -1
	c.r = bufio.NewReaderSize(c, 4<<10)
	w := &response{c: c}
	remote := c.nc.RemoteAddr().String()
	for first := true; ; first = false {
		c.allow(idleTimeout, idleTimeout/2)
		if _, err := c.r.Peek(1); err != nil {
			return
		}
		if !c.s.track(c, true) {
			return
		}
		if first {
			// Only the preface of HTTP/2 begins with PRI.
			if b, err := c.r.Peek(4); err == nil && string(b) == preface[:4] {
				handed = true
				c.allow(0, 0)
				select {
				case c.s.twos.conns <- &reread{c.nc, c.r}:
				case <-c.s.twos.done:
					c.nc.Close()
				}
				return
			}
		}
		if !c.one(w, remote) || !c.s.track(c, false) {
			return
		}
	}
}

// handshake performs the TLS handshake, and reports whether it succeeded.
func (c *conn) handshake(t *tls.Conn) bool {
	t.SetDeadline(time.Now().Add(headTimeout))
	if err := t.Handshake(); err != nil {
		var plain tls.RecordHeaderError
		if errors.As(err, &plain) && plain.Conn != nil && letters(plain.RecordHeader[:]) {
			io.WriteString(plain.Conn, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\nThis address requires HTTPS, but the request was plain HTTP.\n")
			lingering(plain.Conn)
		}
		c.s.Log.Debug("TLS handshake failed", "from", c.raw.RemoteAddr().String(), "error", err)
		return false
	}
	t.SetDeadline(time.Time{})
	return true
}

// letters reports whether b may be the beginning of a plaintext HTTP request.
func letters(b []byte) bool {
	for _, x := range b {
		if x < 'A' || x > 'Z' {
			return x == ' ' && b[0] != ' '
		}
	}
	return true
}

// one serves one request, and reports whether the connection can be used for another.
func (c *conn) one(w *response, remote string) (again bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	r, err := c.request(ctx)
	if err != nil {
		c.refuse(err)
		return false
	}
	c.cancel = cancel
	r.RemoteAddr = remote
	body := &body{c: c, r: r.Body, ended: r.Body == nil || r.Body == http.NoBody,
		expected: r.ProtoAtLeast(1, 1) && httpguts.HeaderValuesContainsToken(r.Header["Expect"], "100-continue")}
	r.Body = body
	w.reset(r)
	if body.ended {
		c.arm()
	}
	defer func() {
		p := recover()
		if w.hijack {
			if p != nil && p != http.ErrAbortHandler {
				c.s.Log.Error("handler panicked", "panic", p, "stack", string(debug.Stack()))
			}
			again = false
			return
		}
		whole := p == nil && w.finish() // may read the rest of the body, and so start the watch
		gone := !c.disarm()
		if p != nil {
			if p != http.ErrAbortHandler {
				c.s.Log.Error("handler panicked", "panic", p, "stack", string(debug.Stack()))
			}
			again = false
			if w.sent && !w.chunks && w.length < 0 { // an HTTP/1.0 client would take a normal close for the end of the answer
				if t, ok := c.raw.(*net.TCPConn); ok {
					t.SetLinger(0)
				}
				c.raw.Close()
			}
			return
		}
		again = whole && !gone && body.ended && !r.Close && !w.close
		if !body.ended {
			// The rest of the body would be taken for the next request. Closing at once could
			// reset the connection before the client has read the answer.
			lingering(c.nc)
		}
	}()
	c.s.Handler.ServeHTTP(w, r)
	return true
}

// allow sets the read deadline to d from now; 0 means none. It does nothing if the current
// deadline is at most slack earlier, since setting it is expensive compared with a short
// request. Only the goroutine that reads may call it.
func (c *conn) allow(d, slack time.Duration) {
	var until time.Time
	if d > 0 {
		until = time.Now().Add(d)
		if gap := until.Sub(c.until); !c.until.IsZero() && gap >= 0 && gap < slack {
			return
		}
	} else if c.until.IsZero() {
		return
	}
	c.until = until
	c.nc.SetReadDeadline(until)
}

// request reads the head of the next request.
func (c *conn) request(ctx context.Context) (*http.Request, error) {
	b, _ := c.r.Peek(c.r.Buffered())
	if r, n, ok := c.heads.Request(ctx, b); ok {
		c.r.Discard(n)
		r.Body = head.Body(c.r, r.ContentLength)
		return r, nil
	}
	if !bytes.Contains(b, []byte("\r\n\r\n")) {
		c.allow(headTimeout, headTimeout)
	}
	c.left = maxHead
	r, err := http.ReadRequest(c.r)
	c.left = -1
	if err == nil {
		err = valid(r)
	}
	if err != nil {
		return nil, err
	}
	return r.WithContext(ctx), nil
}

// valid makes the checks that net/http's server makes after parsing.
func valid(r *http.Request) error {
	if r.ProtoMajor != 1 {
		return errors.New("unsupported protocol version")
	}
	hosts := r.Header["Host"]
	if r.ProtoAtLeast(1, 1) && r.Host == "" && len(hosts) == 0 {
		return errors.New("missing required Host header")
	}
	if r.Host != "" && !httpguts.ValidHostHeader(r.Host) {
		return errors.New("malformed Host header")
	}
	for k, vs := range r.Header {
		if !httpguts.ValidHeaderFieldName(k) {
			return errors.New("invalid header name")
		}
		for _, v := range vs {
			if !httpguts.ValidHeaderFieldValue(v) {
				return errors.New("invalid header value")
			}
		}
	}
	if r.Method == http.MethodConnect {
		return errors.New("CONNECT is not supported")
	}
	return nil
}

// refuse answers what cannot be parsed as a request, and closes the connection, since the
// beginning of the next request is unknown.
func (c *conn) refuse(err error) {
	if ne, ok := err.(net.Error); errors.Is(err, io.EOF) || ok && ne.Timeout() || errors.Is(err, net.ErrClosed) {
		return
	}
	status := "400 Bad Request"
	if errors.Is(err, errHeadTooLarge) || strings.Contains(err.Error(), errHeadTooLarge.Error()) {
		status = "431 Request Header Fields Too Large"
	}
	c.nc.SetWriteDeadline(time.Now().Add(time.Second))
	io.WriteString(c.nc, "HTTP/1.1 "+status+"\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"+status)
	lingering(c.nc)
}

// lingering closes the sending side and discards what the client still sends, for at most half
// a second. If a connection is closed with unread data, it is reset, and the client may lose
// the answer.
func lingering(nc net.Conn) {
	if t, ok := nc.(interface {
		net.Conn
		CloseWrite() error
	}); ok { // TCP, or TLS
		t.CloseWrite()
		t.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
		io.CopyN(io.Discard, t, 64<<20)
	}
}

// arm starts the watch for a disconnected client. The request must have been read completely:
// what arrives then is the next request or the end.
func (c *conn) arm() {
	c.wmu.Lock()
	defer c.wmu.Unlock()
	c.state = armed
	if c.watch == nil {
		c.watch = time.AfterFunc(watchAfter, c.look)
	} else {
		c.watch.Reset(watchAfter)
	}
}

// look waits until the client sends a byte or disconnects.
func (c *conn) look() {
	c.wmu.Lock()
	if c.state != armed {
		c.wmu.Unlock()
		return
	}
	c.state = watching
	ended := make(chan struct{})
	c.peeked = ended
	cancel := c.cancel
	c.allow(0, 0) // a call may take any time
	c.wmu.Unlock()
	defer close(ended)
	if _, err := c.r.Peek(1); err != nil {
		if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
			c.wmu.Lock()
			c.parted = true
			depart := c.depart
			c.wmu.Unlock()
			cancel()
			if depart != nil {
				depart()
			}
		}
	}
}

// disarm ends the watch. It reports false if the client has disconnected.
func (c *conn) disarm() bool {
	c.wmu.Lock()
	was, ended := c.state, c.peeked
	c.state = idle
	if was == armed {
		c.watch.Stop()
	}
	c.wmu.Unlock()
	if was != watching {
		return true
	}
	c.nc.SetReadDeadline(time.Unix(1, 0))
	<-ended
	c.until = time.Time{}
	c.nc.SetReadDeadline(time.Time{})
	return !c.parted
}

package front

import (
	"bytes"
	"cmp"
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

	"andon/internal/gateway/head"
	"andon/internal/gateway/socket"
)

// conn is one HTTP/1.1 connection. Its requests reuse its memory, one after the other.
type conn struct {
	s    *Server
	nc   net.Conn // sock, or TLS on top of it
	sock *socket.Conn
	r    *socket.Reader
	busy atomic.Bool // a request is served

	ctx    context.Context // of all its requests
	cancel context.CancelFunc
	heads  head.Reader
	req    head.Request
	body   body
	w      response

	until time.Time   // the read deadline
	reads time.Time   // the write deadline, unless a handler has set one
	timed atomic.Bool // a handler has set a write deadline
	left  int         // bytes that a request's head may still have; -1: not reading a head

	readTimed atomic.Bool // a handler has set a read deadline, so this is the last request

	// The watch for a disconnected client.
	wmu     sync.Mutex
	state   int
	armedAt time.Duration // since the server began
	timer   *time.Timer
	ticking bool          // timer is set
	peeked  chan struct{} // closed when the peeking has ended
	parted  bool          // the watch has seen the client disconnect
	depart  func()        // called then; nil: nothing
}

func (s *Server) newConn(nc net.Conn) *conn {
	c := &conn{s: s, sock: socket.New(nc), left: -1}
	c.nc = c.sock
	c.r, c.w.c = socket.NewReader(c.sock, c), c
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Read reads from the network for c.r, and limits the size of a head.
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

var errHeadTooLarge = errors.New("the request headers are too large")

// serve serves the requests of the connection. config is nil for plaintext.
func (c *conn) serve(config *tls.Config) {
	handed := false
	defer func() {
		c.cancel()
		c.s.forget(c)
		if !handed {
			c.nc.Close()
		}
	}()
	remote, err := c.readRemoteAddress()
	if err != nil || config != nil && !c.handshake(config) {
		return
	}
	idleFor := cmp.Or(c.s.IdleTimeout, idleTimeout)
	for first := true; ; first = false {
		c.allow(idleFor+idleFor/16, idleFor/16)
		if c.r.Wait() != nil {
			return
		}
		c.busy.Store(true)
		if first {
			// Only the preface of HTTP/2 begins with PRI.
			if b, err := c.r.Peek(4); err == nil && string(b) == preface[:4] {
				handed = true
				c.allow(0, 0)
				shared := newSharedConn(c.nc)
				select {
				case c.s.twos.conns <- &reread{shared, &c.r.Reader, address(remote)}:
				case <-c.s.twos.done:
					shared.Close()
				}
				return
			}
			if b, _ := c.r.Peek(c.r.Buffered()); config == nil && c.refuseProxyHeader(b) {
				return
			}
		}
		if !c.one(remote) {
			return
		}
		c.s.expectReuse()
		if c.busy.Store(false); c.s.closed.Load() { // Shutdown does the same in the opposite order
			return
		}
	}
}

// handshake performs the TLS handshake, and reports whether it succeeded.
func (c *conn) handshake(config *tls.Config) bool {
	t := tls.Server(c.unbuffer(), config)
	c.nc = t
	t.SetDeadline(time.Now().Add(headTimeout))
	if err := t.Handshake(); err != nil {
		var plain tls.RecordHeaderError
		notTLS := errors.As(err, &plain) && plain.Conn != nil
		if notTLS && !c.refuseProxyHeader(plain.RecordHeader[:]) && letters(plain.RecordHeader[:]) {
			answerAndClose(c.sock, "400 Bad Request", "This address requires HTTPS, but the request was plain HTTP.\n")
		}
		c.s.Log.Debug("TLS handshake failed", "from", c.sock.RemoteAddr().String(), "error", err)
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
func (c *conn) one(remote string) (again bool) {
	r, err := c.request()
	if err != nil {
		c.refuse(err)
		return false
	}
	r.RemoteAddr = remote
	w, body := &c.w, &c.body
	c.body.reset(c, r)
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
		w.giveBack()
		gone := !c.disarm()
		if p != nil {
			if p != http.ErrAbortHandler {
				c.s.Log.Error("handler panicked", "panic", p, "stack", string(debug.Stack()))
			}
			again = false
			if w.sent && !w.chunks && w.length < 0 { // an HTTP/1.0 client would take a normal close for the end of the answer
				if t, ok := c.sock.Conn.(*net.TCPConn); ok {
					t.SetLinger(0)
				}
				c.sock.Close()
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
func (c *conn) request() (*http.Request, error) {
	b, _ := c.r.Peek(c.r.Buffered())
	if n, ok := c.heads.Request(c.ctx, b, &c.req); ok {
		c.r.Discard(n)
		return c.req.With(&c.r.Reader), nil
	}
	if !bytes.Contains(b, []byte("\r\n\r\n")) {
		c.allow(headTimeout, headTimeout)
	}
	c.left = maxHead
	r, err := http.ReadRequest(&c.r.Reader)
	c.left = -1
	if err == nil {
		err = valid(r)
	}
	if err != nil {
		return nil, err
	}
	return r.WithContext(c.ctx), nil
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
	answerAndClose(c.nc, status, status)
}

// answerAndClose sends a plain text as the last response of a connection.
func answerAndClose(nc net.Conn, status, text string) {
	nc.SetWriteDeadline(time.Now().Add(time.Second))
	io.WriteString(nc, "HTTP/1.1 "+status+"\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"+text)
	lingering(nc)
}

// A closing connection discards at most lingerBytes within lingerTime, and waits at most lingerPause for each part.
const (
	lingerBytes = 1 << 30
	lingerPart  = 16 << 10
	lingerTime  = 30 * time.Second
	lingerPause = time.Second
)

// lingering closes the sending side and discards what the client still sends. A connection that is closed with unread
// data is reset, and many clients read the response only after they have sent their whole body.
func lingering(nc net.Conn) {
	if s, ok := nc.(*socket.Conn); ok {
		nc = s.Conn
	}
	if t, ok := nc.(interface {
		net.Conn
		CloseWrite() error
	}); ok { // TCP, or TLS
		t.CloseWrite()
		discardRest(t)
	}
}

// discardRest reads from a connection until its client closes it, pauses or exceeds the limits above.
func discardRest(nc net.Conn) {
	began := time.Now()
	part := make([]byte, lingerPart)
	for left := lingerBytes; left > 0 && time.Since(began) < lingerTime; {
		nc.SetReadDeadline(time.Now().Add(lingerPause))
		n, err := nc.Read(part)
		if err != nil {
			return
		}
		left -= n
	}
}

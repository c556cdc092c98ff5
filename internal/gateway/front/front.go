// Package front is the caller's side of the gateway: an HTTP/1.1 server for one handler, with
// one goroutine for each connection.
//
// It exists because net/http's server starts and stops a second goroutine for every request,
// which watches for a client that disconnects. Short calls do not need that: here the watch
// begins after 25 ms, and on Linux one goroutine watches all clients. A connection that waits
// holds no buffer. Heads of the usual form are read by package head, and all others by net/http
// with the same checks as in its server. HTTP/2 connections are passed to net/http's own server.
//
// With TLS, the client negotiates HTTP/1.1 or HTTP/2. A connection that is broken off ends
// without TLS's close_notify, so that the client sees that the answer is incomplete.
//
// The handler gets an http.ResponseWriter that is also an http.Flusher and supports the
// deadlines of http.ResponseController. The request's context ends when the client
// disconnects, or with the connection. If the handler panics with http.ErrAbortHandler, the
// connection is broken off, so that no client takes a partial answer for a complete one.
//
// The next request of a connection reuses the request, its URL, its body and both header maps: a
// handler must not use them after it has returned. It may keep their strings.
package front

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"andon/internal/gateway/socket"
)

// Limits of a connection. Sizes are in bytes.
const (
	maxHead     = 64 << 10         // request line and header
	headTimeout = 10 * time.Second // from a request's first byte to the end of its header
	idleTimeout = 2 * time.Minute  // between requests, unless Server.IdleTimeout is set
	unread      = 30 * time.Second // how long a client may read nothing of an answer
	watchAfter  = 25 * time.Millisecond
	preface     = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
)

// Server serves one listener.
type Server struct {
	Handler http.Handler
	Log     *slog.Logger
	TLS     *tls.Config // nil: plaintext

	IdleTimeout time.Duration  // A connection without a request stays open for at least this long.
	Proxies     []netip.Prefix // Connections from these networks begin with a header of the PROXY protocol.

	draining      atomic.Bool
	refusing      atomic.Bool   // the listener was closed on purpose
	http2Requests atomic.Int32  // that are running
	expectedUntil atomic.Int64  // a duration since began; see expectReuse
	warnedAt      atomic.Int64  // Unix time of the last warning about an unexpected PROXY header
	proxyTimeout  time.Duration // replaces headTimeout for the PROXY header; 0: it does not

	began   time.Time
	watcher *socket.Watcher // nil: a goroutine watches each connection
	closed  atomic.Bool     // set under mu

	mu     sync.Mutex // requests do not take it
	conns  map[*conn]struct{}
	empty  chan struct{} // closed when the last connection ends after Shutdown
	silent time.Duration // replaces unread; 0: it does not
	two    *http.Server  // HTTP/2
	twos   *handedOver
	l      net.Listener
}

// Serve accepts until the listener is closed or Shutdown is called; then it
// returns http.ErrServerClosed.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	if s.refusing.Load() {
		s.mu.Unlock()
		l.Close()
		return http.ErrServerClosed
	}
	s.l, s.conns, s.empty = l, map[*conn]struct{}{}, make(chan struct{})
	s.began = time.Now()
	if _, hasSockets := l.(syscall.Conn); hasSockets {
		s.watcher = socket.NewWatcher()
	}
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	s.twos = &handedOver{addr: l.Addr(), conns: make(chan net.Conn), done: make(chan struct{})}
	s.two = &http.Server{Handler: http.HandlerFunc(s.serveHTTP2), Protocols: protocols, ReadHeaderTimeout: headTimeout,
		ReadTimeout: shortBodyTimeout, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: streamWindow, MaxReceiveBufferPerConnection: connectionWindow},
		IdleTimeout: cmp.Or(s.IdleTimeout, idleTimeout), MaxHeaderBytes: maxHead, ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug)}
	config := s.TLS
	if config != nil {
		config = config.Clone()
		config.NextProtos = []string{"h2", "http/1.1"}
		config.DynamicRecordSizingDisabled = true // Each write is sent at once, and smaller records would each need a system call.
	}
	s.mu.Unlock()
	go s.two.Serve(s.twos) // ends with Shutdown
	var pause time.Duration
	for {
		nc, err := l.Accept()
		if err != nil {
			if s.refusing.Load() {
				return http.ErrServerClosed
			}
			if ne, ok := err.(net.Error); ok && ne.Timeout() || strings.Contains(err.Error(), "too many open files") {
				// Out of file descriptors: running calls continue, and will free some.
				pause = min(max(2*pause, 5*time.Millisecond), time.Second)
				s.Log.Error("accept", "error", err, "again_in", pause)
				time.Sleep(pause)
				continue
			}
			return err
		}
		pause = 0
		c := s.newConn(nc)
		if !s.track(c) {
			nc.Close()
			return http.ErrServerClosed
		}
		go c.serve(config)
	}
}

// track notes a new connection. It reports false if the server shuts down.
func (s *Server) track(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed.Load() {
		return false
	}
	s.conns[c] = struct{}{}
	return true
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if s.closed.Load() && len(s.conns) == 0 {
		select {
		case <-s.empty:
		default:
			close(s.empty)
		}
	}
}

// Shutdown stops accepting connections, closes idle ones, and waits for busy ones until ctx
// ends. Then it closes those and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.closed.Store(true)
	s.refusing.Store(true)
	if s.l == nil {
		s.mu.Unlock()
		return nil
	}
	defer s.watcher.Close()
	s.l.Close()
	for c := range s.conns {
		if !c.busy.Load() {
			c.abort() // closing the TLS connection would send close_notify, and could block
		}
	}
	if len(s.conns) == 0 {
		select {
		case <-s.empty:
		default:
			close(s.empty)
		}
	}
	s.mu.Unlock()
	err := s.two.Shutdown(ctx)
	if err != nil {
		s.two.Close()
	}
	s.twos.Close()
	select {
	case <-s.empty:
		return err
	case <-ctx.Done():
	}
	s.mu.Lock()
	for c := range s.conns {
		c.abort()
	}
	s.mu.Unlock()
	<-s.empty
	return ctx.Err()
}

// abort closes the connection, and tells its handler.
func (c *conn) abort() {
	c.sock.Close()
	go c.look() // the watcher does not see what is closed on this side
}

// Close closes all connections at once.
func (s *Server) Close() error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	s.Shutdown(ended)
	return nil
}

// handedOver is the listener of the HTTP/2 server. It returns the connections on which the
// client uses HTTP/2.
type handedOver struct {
	addr  net.Addr
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func (h *handedOver) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

func (h *handedOver) Close() error {
	h.once.Do(func() { close(h.done) })
	return nil
}

func (h *handedOver) Addr() net.Addr { return h.addr }

// reread is a connection whose first bytes are already in a buffer.
type reread struct {
	net.Conn
	r      io.Reader
	remote net.Addr
}

func (c *reread) RemoteAddr() net.Addr { return c.remote }

func (c *reread) Read(p []byte) (int, error) { return c.r.Read(p) }
